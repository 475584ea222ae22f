// Package search has the flags --search and --filter, and selects records by them.
package search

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

// Flags selects the records that korvet consume prints.
type Flags struct {
	Texts, Expressions []string // of --search and --filter
	IgnoreCase         bool

	Conditions []messages.Filter // the compiled expressions
	Decoder    *messages.Decoder // nil without --decode
	Warn       func(string)
	Skipped    int
	warned     bool
}

// Define adds the flags as korvet consume describes them.
func (f *Flags) Define(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.Texts, "search", nil,
		"print only the records whose value, or its decoded form, contains this `text`; if repeated, any of them")
	flags.BoolVarP(&f.IgnoreCase, "ignore-case", "i", false, "let --search ignore upper and lower case")
	flags.StringArrayVar(&f.Expressions, "filter", nil,
		"print only the records that satisfy this `expression`, such as 'value.total > 100 && key != \"test\"'; "+
			"if repeated, all of them")
}

// Active reports whether a flag can exclude a record.
func (f *Flags) Active() bool { return hasText(f.Texts) || hasText(f.Expressions) }

func hasText(values []string) bool {
	return slices.ContainsFunc(values, func(v string) bool { return v != "" })
}

// Compile checks the flags and sets Conditions.
func (f *Flags) Compile() error {
	if f.IgnoreCase && !hasText(f.Texts) {
		return errors.New(`--ignore-case needs --search; in --filter, write lower(value.name) == "text"`)
	}

	for _, text := range f.Expressions {
		expression, err := messages.CompileExpression(text)
		if err != nil {
			return fmt.Errorf("--filter: %w", err)
		}
		f.Conditions = append(f.Conditions, messages.Filter{Expression: expression})
	}
	return nil
}

// selects reports whether a record has any of the texts, and satisfies all conditions.
func (f *Flags) selects(ctx context.Context, r *kgo.Record) (selected bool, err error) {
	selected = true
	for _, text := range f.Texts {
		selected, err = messages.Filter{Value: text, IgnoreCase: f.IgnoreCase}.Matches(ctx, f.Decoder, r)
		if selected || err != nil {
			break
		}
	}

	for _, condition := range f.Conditions {
		if !selected || err != nil {
			break
		}
		selected, err = condition.Matches(ctx, f.Decoder, r)
	}
	return selected, err
}

// Matches reports whether a record is selected, and counts the others in Skipped. It needs Compile and Warn.
func (f *Flags) Matches(ctx context.Context, r *kgo.Record) (bool, error) {
	matches, err := f.selects(ctx, r)
	if matches || err != nil {
		return matches, err
	}
	f.Skipped++
	if f.Decoder == nil && !f.warned && messages.NamesSchema(r, schema.Value) {
		f.Warn("some values seem to be encoded with a schema: add --decode to search their fields")
		f.warned = true
	}
	return false, nil
}
