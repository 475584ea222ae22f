package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/schema"
)

// recordFilter selects the records that korvet consume prints.
type recordFilter struct {
	texts, expressions []string // of --search and --filter
	ignoreCase         bool

	conditions []messages.Filter // the compiled expressions
	decoder    *messages.Decoder // nil without --decode
	warn       func(string)
	skipped    int
	warned     bool
}

func (f *recordFilter) define(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.texts, "search", nil,
		"print only the records whose value, or its decoded form, contains this `text`; if repeated, any of them")
	flags.BoolVarP(&f.ignoreCase, "ignore-case", "i", false, "let --search ignore upper and lower case")
	flags.StringArrayVar(&f.expressions, "filter", nil,
		"print only the records that satisfy this `expression`, such as 'value.total > 100 && key != \"test\"'; "+
			"if repeated, all of them")
}

func (f *recordFilter) active() bool { return hasText(f.texts) || hasText(f.expressions) }

func hasText(values []string) bool {
	return slices.ContainsFunc(values, func(v string) bool { return v != "" })
}

func (f *recordFilter) compile() error {
	if f.ignoreCase && !hasText(f.texts) {
		return errors.New(`--ignore-case needs --search; in --filter, write lower(value.name) == "text"`)
	}

	for _, text := range f.expressions {
		expression, err := messages.CompileExpression(text)
		if err != nil {
			return fmt.Errorf("--filter: %w", err)
		}
		f.conditions = append(f.conditions, messages.Filter{Expression: expression})
	}
	return nil
}

// selects reports whether a record has any of the texts, and satisfies all conditions.
func (f *recordFilter) selects(ctx context.Context, r *kgo.Record) (selected bool, err error) {
	selected = true
	for _, text := range f.texts {
		selected, err = messages.Filter{Value: text, IgnoreCase: f.ignoreCase}.Matches(ctx, f.decoder, r)
		if selected || err != nil {
			break
		}
	}

	for _, condition := range f.conditions {
		if !selected || err != nil {
			break
		}
		selected, err = condition.Matches(ctx, f.decoder, r)
	}
	return selected, err
}

func (f *recordFilter) matches(ctx context.Context, r *kgo.Record) (bool, error) {
	matches, err := f.selects(ctx, r)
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
