package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/cli/rows"
	"github.com/korvet-io/korvet/internal/schema/codec"
)

// csvFlags state what korvet produce would otherwise find out from a CSV file.
type csvFlags struct {
	rows.CSV
	delimiter, decimalMark string
}

func (f *csvFlags) define(flags *pflag.FlagSet) {
	flags.StringVar(&f.delimiter, "delimiter", "", "the `character` between CSV cells; \\t is a tab (default: detected)")
	flags.StringVar(&f.decimalMark, "decimal-mark", "", "the `character` before decimals in CSV: . or , (default: detected)")
	flags.IntVar(&f.SkipLines, "skip-lines", 0, "the `number` of lines above the CSV header")
	flags.StringSliceVar(&f.TextColumns, "text-column", nil, "keep the CSV columns with these `names` as text")
	flags.StringSliceVar(&f.NumberColumns, "number-column", nil, "require numbers in the CSV columns with these `names`")
}

func (f *csvFlags) validate(format string, changed func(string) bool) error {
	for _, name := range []string{"delimiter", "decimal-mark", "skip-lines", "text-column", "number-column"} {
		if changed(name) && format != "csv" {
			return fmt.Errorf("--%s needs --format csv", name)
		}
	}

	delimiter := expandTabs(f.delimiter)
	isText := func(name string) bool { return slices.Contains(f.TextColumns, name) }
	switch {
	case utf8.RuneCountInString(delimiter) > 1, strings.ContainsAny(delimiter, "\"\r\n\ufffd"):
		return fmt.Errorf(`--delimiter must be one character, such as ';' or '\t', not %q`, delimiter)
	case !slices.Contains([]string{"", ".", ","}, f.decimalMark):
		return fmt.Errorf("--decimal-mark must be . or , and not %q", f.decimalMark)
	case f.SkipLines < 0:
		return errors.New("--skip-lines cannot be negative")
	case slices.ContainsFunc(f.NumberColumns, isText):
		return errors.New("--text-column and --number-column cannot name the same column")
	}

	if delimiter != "" {
		f.Delimiter = []rune(delimiter)[0]
	}
	if f.decimalMark != "" {
		f.DecimalMark = f.decimalMark[0]
	}
	return nil
}

// acceptedKinds returns nil if there is no schema.
func acceptedKinds(e *messages.Encoder) func(field string) codec.Kinds {
	if e == nil {
		return nil
	}
	return codec.Encoder{Schema: e.Schema, Message: e.Message}.Accepts
}
