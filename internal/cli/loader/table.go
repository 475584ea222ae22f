package loader

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/schemas"
	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/tablecheck"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// destination has the settings of the topic that korvet produce writes to. It is empty if the topic is new or the user
// may not read them.
type destination map[string]string

func readDestination(ctx context.Context, client *kgo.Client, topic string) destination {
	settings, _ := topics.Settings(ctx, kadm.NewClient(client), topic)
	return tablecheck.SettingValues(settings)
}

// limit returns max.message.bytes, or 0 if that is unknown.
func (d destination) limit() int {
	n, _ := strconv.Atoi(d["max.message.bytes"])
	return min(n, largestRecordBytes)
}

func (d destination) isCompacted() bool {
	return slices.Contains(topicconfig.SplitList(d["cleanup.policy"]), "compact")
}

// table returns a setting of the topic's table, or "" if it has no table.
func (d destination) table(setting string) string {
	if d["remote.storage.enable"] != "true" {
		return ""
	}
	return d["remote.storage.iceberg."+setting]
}

// hasColumns reports whether the topic's table takes columns from the values.
func (d destination) hasColumns() bool {
	hasValueFormat := !slices.Contains([]string{"", "raw"}, d.table("value.format"))
	isUnwrapped := !slices.Contains([]string{"", "none"}, d.table("value.unwrap"))
	return hasValueFormat || isUnwrapped || d.table("columns") != ""
}

// expectsSchema reports whether the topic's table or its validation asks for keys or values with a registered schema.
func (d destination) expectsSchema(part schema.Part) bool {
	validated := []string{string(part), "both", "registered"}
	return d.table(string(part)+".format") == "schema" || slices.Contains(validated, d[topicconfig.SchemaValidationName])
}

// useTopicSchemas chooses the topic's own subjects for the rows of a file, unless flags name others.
func (o *Options) useTopicSchemas(ctx context.Context, e *process.Env, p *producer) (err error) {
	if !o.Input.readsRows() {
		return nil
	}
	if o.Schemas.Subject == "" {
		o.Schemas.Subject, err = o.topicSubject(ctx, e, p, schema.Value)
	}
	if err == nil && o.Schemas.KeySubject == "" && len(o.Input.KeyFields) > 0 {
		o.Schemas.KeySubject, err = o.topicSubject(ctx, e, p, schema.Key)
	}

	if o.Schemas.Subject+o.Schemas.KeySubject == "" {
		o.Schemas.Registry.Address = "" // It was given in case the topic has a schema, which is no mistake.
	}
	return err
}

// topicSubject returns "" if the topic expects no schema for a part of its records, or none is registered.
func (o *Options) topicSubject(ctx context.Context, e *process.Env, p *producer, part schema.Part) (string, error) {
	if !p.destination.expectsSchema(part) {
		return "", nil
	}
	registry, err := o.Schemas.Registry.Open(ctx, e, &o.Broker)
	if err != nil {
		return "", err
	}

	subject := part.Subject(p.topic)
	_, _, err = registry.Version(ctx, subject, schemas.Latest)
	if schemas.IsNotFound(err) {
		e.Warn(fmt.Sprintf("subject %s has no schema, so the %ss are sent without one", subject, part))
		return "", nil
	}
	return subject, err
}

// warnOfEmptyColumns warns about the first value that gives the topic's table a row without columns.
func (i *Input) warnOfEmptyColumns(line int, r *kgo.Record) {
	if !i.checksColumns || r.Value == nil || namesSchema(r) {
		return
	}
	text := bytes.TrimSpace(jsonscan.TrimBOM(r.Value))
	if jsonscan.Members(text, func(_, _ []byte) {}) {
		return
	}

	advice := "for CSV with a header, use --format csv, and for JSON over several lines, --format documents"
	if len(text) == 0 || text[0] == '[' || text[0] == '{' {
		advice = "for a JSON array, or objects over several lines, use --format documents"
	}
	i.checksColumns = false
	i.warnOnce("columns", fmt.Sprintf("line %d: the value is not a JSON object, so it fills no column of the topic's "+
		"table; %s", line, advice))
}

func namesSchema(r *kgo.Record) bool {
	_, err := schema.ParseWithHeader(r.Value, nil)
	isID := func(h kgo.RecordHeader) bool { return h.Key == schema.Value.Header() }
	return err == nil || slices.ContainsFunc(r.Headers, isID)
}
