package loader

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/resume"
	"github.com/korvet-io/korvet/internal/cli/tablecheck"
)

var errInterrupted = errors.New("interrupted")

// fileLoad is one run of korvet produce: it checks the files among its inputs, and then sends all inputs.
type fileLoad struct {
	*Options
	env      *process.Env
	producer *producer
	sources  sources
	status   *progress.Line
	start    resume.Point
	table    *tablecheck.Table // nil if the topic has no typed columns
	result   Result
}

func (l *fileLoad) run(ctx context.Context) error {
	l.status = &progress.Line{}
	if l.readsTerminal() {
		fmt.Fprintln(l.env.Err, "Type one record per line. Ctrl-D ends the input.")
	} else {
		l.status = progress.Start(l.env, "producing")
		defer l.status.Stop()
	}

	err := l.settleStart(ctx)
	if err == nil {
		err = l.check(ctx)
	}
	if err != nil {
		err = fmt.Errorf("%w (nothing was sent)", err)
	} else if !l.DryRun {
		err = l.send(ctx)
	}
	return err
}

func (l *fileLoad) readsTerminal() bool {
	return slices.ContainsFunc(l.sources, func(s *source) bool { return output.IsTerminal(s.in) })
}

// read passes on the records of one input. watcher may be nil, and doing is the text of the status line.
func (l *fileLoad) read(s *source, watcher *inputWatcher, doing func() string, each func(line int, r *kgo.Record) error) error {
	if err := l.useSurvey(s); err != nil {
		return fmt.Errorf("%s%w", s.prefix, err)
	}

	l.status.Follow(func() string { return doing() + s.shareRead() })
	l.Input.prefix = s.prefix
	l.Input.watcher = watcher
	defer func() { l.Input.prefix = "" }()

	in, err := s.rewind()
	if err == nil {
		err = l.Input.read(in, each)
	}
	if err == nil && watcher != nil {
		err = watcher.end()
	}
	if err != nil {
		return fmt.Errorf("%s%w", s.prefix, err)
	}
	return nil
}

// useSurvey has all rows of a CSV file decide the types for a typed table, instead of the first ones. It reads the file for
// that on the first call.
func (l *fileLoad) useSurvey(s *source) error {
	csv := &l.Input.CSV
	if s.survey == nil && s.isFile() && csv.Auto && l.Input.Format == "csv" {
		l.status.Follow(func() string { return "finding the types" + s.shareRead() })
		in, err := s.rewind()
		if err != nil {
			return err
		}
		s.survey = csv.TakeSurvey(in, l.Input.checkSize)
	}

	csv.Survey = s.survey
	return nil
}

func (l *fileLoad) send(ctx context.Context) error {
	p := l.producer
	p.ledger = resume.NewLedger(l.start, p.ends)
	err := p.run(ctx, func(send sendFunc) error { return l.readUnsent(ctx, send) })
	if err == nil && ctx.Err() != nil && !l.readsTerminal() {
		err = errors.New("interrupted: the rest of the input was not sent")
	}
	if err != nil && !l.readsTerminal() {
		err = l.withResumeAdvice(err, p.ledger.Close())
	}

	l.result.Records = p.acked.Load()
	l.result.Bytes = p.bytes.Load()
	l.result.Summary = p.summary()
	return err
}

// readUnsent passes on the records of all inputs that an earlier run has not stored.
func (l *fileLoad) readUnsent(ctx context.Context, send sendFunc) error {
	var number int64
	for _, s := range l.sources {
		each := func(line int, r *kgo.Record) error {
			number++
			if l.start.Has(number) {
				return nil
			}
			return send(number, inputLine{s, line}, r)
		}

		var err error
		if s.isStream() {
			err = l.readWatched(ctx, s, false, l.producer.summary, each)
		} else {
			err = l.read(s, nil, l.producer.summary, each)
		}
		if err != nil {
			return err
		}
		if s.hasChanged() {
			l.env.Warn(fmt.Sprintf("%sthe file has changed during the load; at most its first %d bytes were sent",
				s.prefix, s.info.Size()))
		}
	}

	if l.table != nil && l.readsTable() {
		l.table.WarnOfGaps()
	}
	return l.checkLength(number)
}
