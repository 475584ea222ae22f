package loader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/cli/tablecheck"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/input/rows"
)

// tableTimeout bounds the wait for a table's types, so that records can be sent while the object store is down.
const tableTimeout = 15 * time.Second

// checkTally counts what a check has read.
type checkTally struct {
	records, unsent int64
	largest         int // batch of one record, in bytes
}

// check reads all files, or in a dry run all inputs, and returns the first reason to refuse them.
func (l *fileLoad) check(ctx context.Context) error {
	p := l.producer
	tally, err := l.checkAgainst(ctx, p.destination)
	if err != nil {
		return err
	}

	// A missing topic is created only for input that is readable. The settings that it gets may still refuse that.
	if len(p.destination) == 0 && tally.records > 0 && !l.DryRun {
		created := p.createTopic(ctx)
		if l.Compression != "none" {
			delete(created, "max.message.bytes") // The broker applies it after compression.
		}
		isTooLarge := created.limit() > 0 && tally.largest > created.limit()
		if isTooLarge || created.isCompacted() || created.hasColumns() {
			if _, err := l.checkAgainst(ctx, created); err != nil {
				return err
			}
		}
	}

	l.reportCheck(tally)
	return nil
}

func (l *fileLoad) checkAgainst(ctx context.Context, d destination) (checkTally, error) {
	l.openTable(ctx, d)
	rules := d.rules(time.Now())
	rules.partitions = len(l.producer.ends)
	rules.routesKeys = l.producer.keys.client != nil && l.producer.hasRecords()

	var tally checkTally
	each := func(line int, r *kgo.Record) error {
		tally.records++
		if l.start.Has(tally.records) {
			return ctx.Err()
		}
		tally.unsent++
		tally.largest = max(tally.largest, messages.BatchBytes(r))
		if err := rules.check(l.producer.topic, r); err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}
		return ctx.Err()
	}

	for _, s := range l.sources {
		if s.isStream() && !l.DryRun {
			continue
		}
		doing := func() string { return "checking" }
		err := interruptibly(ctx, func() error { return l.readWatched(ctx, s, !l.Force, doing, each) })
		if err != nil {
			return checkTally{}, err
		}
	}

	if l.checksAll() {
		return tally, l.checkLength(tally.records)
	}
	return tally, nil
}

// hasRecords reports whether the topic has ever had a record.
func (p *producer) hasRecords() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(p.ends)), func(end int64) bool { return end > 0 })
}

func (l *fileLoad) checksAll() bool {
	return l.DryRun || !slices.ContainsFunc(l.sources, (*source).isStream)
}

// readsTable reports whether the table's existing types are read. That is too slow for a line from echo.
func (l *fileLoad) readsTable() bool {
	return l.DryRun || l.Input.readsRows() || slices.ContainsFunc(l.sources, (*source).isFile)
}

// openTable sets l.table. Without a typed table, a dry run shows the columns that one would get.
func (l *fileLoad) openTable(ctx context.Context, d destination) {
	topic := tablecheck.Topic{Name: l.producer.topic, Settings: d, Encoders: l.Input.encoders}
	for _, end := range l.producer.ends {
		topic.Records += end
	}

	sendsTextAsIs := topic.Encoders.Value == nil && !l.Input.readsRows() && l.Schemas.ofTopic.Value.Name == ""
	l.Input.checksColumns = d.hasColumns() && sendsTextAsIs

	if len(d) == 0 && l.DryRun {
		l.env.Warn("the topic does not exist or you may not read its settings, so its limits and types are not checked")
	}
	if !d.hasColumns() && l.DryRun && l.Input.readsRows() {
		l.env.Warn("no typed table was found, so the columns are those of a new topic with --table auto")
		topic.Settings = destination{
			"remote.storage.enable": "true", topicconfig.ValueFormatName: topicconfig.AutoFormat,
			topicconfig.ColumnPrefixName: topicconfig.AutoPrefix,
		}
	} else if !d.hasColumns() {
		return
	}

	l.Input.CSV.Auto = topic.Encoders.Value == nil
	l.table = tablecheck.New(topic, l.Input.warnOnce)
	if !d.hasColumns() || !l.readsTable() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, tableTimeout)
	defer cancel()
	if err := l.table.ReadExisting(ctx, l.producer.client); err != nil {
		l.env.Warn("the input is not checked against the types that the table already has: " + err.Error())
	}
}

// readWatched is read, and adds the records to the model of the table. A value that harms the table is an error if refuses
// is set, and otherwise gets a warning.
func (l *fileLoad) readWatched(
	ctx context.Context, s *source, refuses bool, doing func() string, each func(line int, r *kgo.Record) error,
) error {
	if l.table == nil {
		return l.read(s, nil, doing, each)
	}

	watcher := &inputWatcher{
		record: func(line int, r *kgo.Record, text []byte) error {
			l.Input.warnOfEmptyColumns(line, r)
			conflicts, err := l.table.Add(ctx, line, r, text)
			return cmp.Or(l.judge(conflicts, refuses), err)
		},
		end: func() error {
			conflicts, err := l.table.EndInput(ctx)
			return cmp.Or(l.judge(conflicts, refuses), err)
		},
	}
	return l.read(s, watcher, doing, each)
}

// judge returns an error for the conflicts that harm the table if refuses is set, and warns of all others.
func (l *fileLoad) judge(conflicts []tablecheck.Conflict, refuses bool) error {
	var refusals []error
	refused := map[string]bool{} // by field
	for _, c := range conflicts {
		// If one cell has made a CSV column text, all its other cells would be null too.
		_, isTextColumn := l.Input.textCauses[c.Field]
		isRare := c.Effect == tablecheck.IsOdd && !isTextColumn

		switch {
		case c.Effect == tablecheck.RetypesNew:
			l.Input.warnOnce("text "+c.Field, l.describeConflict(c))
		case refused[c.Field]:
		case refuses && !isRare:
			refused[c.Field] = true
			refusals = append(refusals, errors.New(l.describeConflict(c)))
		default:
			l.Input.warnOnce("conflict "+c.Field, l.describeConflict(c))
		}
	}

	if len(refusals) > 0 {
		return fmt.Errorf("%w\nCorrect the input, or send it anyway with --force", errors.Join(refusals...))
	}
	return nil
}

// describeConflict blames the cell that has made a CSV column text, rather than the numbers which became text with it.
func (l *fileLoad) describeConflict(c tablecheck.Conflict) string {
	cause, isInferred := l.Input.textCauses[c.Field]
	isTime := c.Type == "date" || strings.HasPrefix(c.Type, "timestamp") // The table reads those from text.
	if !isInferred || isTime || c.Effect == tablecheck.IsLost {
		return fmt.Sprintf("line %d: %s", c.Line, c)
	}

	c.Value = fmt.Sprintf("%.40q", cause.cell)
	c.Others = 0
	text := fmt.Sprintf("line %d: %s", cause.line, c)
	if c.Effect == tablecheck.IsOdd {
		text = fmt.Sprintf("line %d: column %q: %s does not fit the type %.80s, so the column is sent as text, which is "+
			"null in the table", cause.line, c.Field, c.Value, c.Type)
	}
	if option := rows.OptionFor(c.Field, cause.cell); option != "" && c.Type != "boolean" {
		text += "; " + option
	}
	return text
}

func (l *fileLoad) reportCheck(tally checkTally) {
	if l.table != nil {
		l.result.Columns = l.table.Columns()
	}

	if l.DryRun {
		l.result.Checked = &tally.unsent
	}
	if l.OnColumns != nil {
		l.OnColumns(l.result.Columns)
	}
	if l.table != nil && l.checksAll() {
		l.table.WarnOfGaps()
	}
}
