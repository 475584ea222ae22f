package producecmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/input/rows"
)

// csvFlags state what korvet produce would otherwise find out from a CSV file.
type csvFlags struct {
	rows.CSV
	delimiter, decimalMark, dateOrder string
}

var dateOrders = map[string]rows.DateOrder{"dmy": rows.DayFirst, "mdy": rows.MonthFirst, "ymd": rows.YearFirst}

func (f *csvFlags) define(flags *pflag.FlagSet) {
	flags.StringVar(&f.delimiter, "delimiter", "", "the `character` between CSV cells; \\t is a tab (default: detected)")
	flags.StringVar(&f.decimalMark, "decimal-mark", "", "the `character` before decimals in CSV: . or , (default: detected)")
	flags.IntVar(&f.SkipLines, "skip-lines", 0, "the `number` of lines above the CSV header (default: detected)")
	flags.BoolVar(&f.NoHeader, "no-header", false, "the CSV has no header; its columns are column_1, column_2 and so on")
	flags.StringSliceVar(&f.Columns, "columns", nil, "the `names` of the columns of CSV that has no header")
	flags.BoolVar(&f.SkipNotes, "skip-notes", false, "leave out CSV rows that have only text in their first cell")
	flags.StringArrayVar(&f.MissingValues, "missing-value", nil, "read CSV cells with this `text` as empty; repeatable")
	flags.StringSliceVar(&f.TextColumns, "text-column", nil, "keep the CSV columns with these `names` as text")
	flags.StringSliceVar(&f.NumberColumns, "number-column", nil,
		"convert the CSV columns with these `names` to numbers, also from amounts such as $9,375.00")
	flags.StringSliceVar(&f.DateColumns, "date-column", nil,
		"convert the dates and times in the CSV columns with these `names` to ISO 8601")
	flags.StringVar(&f.dateOrder, "date-order", "", "the `order` in dates such as 1/2/2026: dmy, mdy or ymd (default: detected)")
}

func (f *csvFlags) validate(format string, changed func(string) bool) error {
	for _, name := range []string{
		"delimiter", "decimal-mark", "skip-lines", "no-header", "columns", "skip-notes", "missing-value",
		"text-column", "number-column", "date-column", "date-order",
	} {
		if changed(name) && format != "csv" {
			return fmt.Errorf("--%s needs --format csv", name)
		}
	}

	delimiter := cmdline.ExpandTabs(f.delimiter)
	isText := func(name string) bool { return slices.Contains(f.TextColumns, name) }
	isTextOrNumber := func(name string) bool { return isText(name) || slices.Contains(f.NumberColumns, name) }
	f.DateOrder = dateOrders[strings.ToLower(f.dateOrder)]
	switch {
	case utf8.RuneCountInString(delimiter) > 1, strings.ContainsAny(delimiter, "\"\r\n\ufffd"):
		return fmt.Errorf(`--delimiter must be one character, such as ';' or '\t', not %q`, delimiter)
	case !slices.Contains([]string{"", ".", ","}, f.decimalMark):
		return fmt.Errorf("--decimal-mark must be . or , and not %q", f.decimalMark)
	case f.SkipLines < 0:
		return errors.New("--skip-lines cannot be negative")
	case slices.ContainsFunc(f.NumberColumns, isText), slices.ContainsFunc(f.DateColumns, isTextOrNumber):
		return errors.New("only one of --text-column, --number-column and --date-column can name a column")
	case f.dateOrder != "" && f.DateOrder == 0:
		return fmt.Errorf("--date-order must be dmy, mdy or ymd, not %q", f.dateOrder)
	}

	f.ExactStart = changed("skip-lines")
	f.NoHeader = f.NoHeader || len(f.Columns) > 0
	if delimiter != "" {
		f.Delimiter = []rune(delimiter)[0]
	}
	if f.decimalMark != "" {
		f.DecimalMark = f.decimalMark[0]
	}
	return nil
}
