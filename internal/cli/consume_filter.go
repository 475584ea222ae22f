package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/schema"
)

// recordFilter selects the records that korvet consume prints.
type recordFilter struct {
	filter     messages.Filter
	expression string
	decoder    *messages.Decoder // nil without --decode
	warn       func(string)
	skipped    int
	warned     bool
}

func (f *recordFilter) define(flags *pflag.FlagSet) {
	flags.StringVar(&f.filter.Value, "search", "",
		"print only the records whose value, or its decoded form, contains this `text`")
	flags.BoolVarP(&f.filter.IgnoreCase, "ignore-case", "i", false, "let --search ignore upper and lower case")
	flags.StringVar(&f.expression, "filter", "",
		"print only the records that satisfy this `expression`, such as 'value.total > 100 && key != \"test\"'")
}

func (f *recordFilter) active() bool { return f.filter.Value+f.expression != "" }

func (f *recordFilter) compile() (err error) {
	if f.filter.IgnoreCase && f.filter.Value == "" {
		return errors.New(`--ignore-case needs --search; in --filter, write lower(value.name) == "text"`)
	}
	f.filter.Expression, err = messages.CompileExpression(f.expression)
	if err != nil {
		return fmt.Errorf("--filter: %w", err)
	}
	return nil
}

func (f *recordFilter) matches(ctx context.Context, r *kgo.Record) (bool, error) {
	matches, err := f.filter.Matches(ctx, f.decoder, r)
	if matches || err != nil {
		return matches, err
	}
	f.skipped++
	if f.decoder == nil && !f.warned && messages.NamesSchema(r, schema.Value) {
		f.warn("some values seem to be encoded with a schema: add --decode to search their fields")
		f.warned = true
	}
	return false, nil
}
