// Package copyout reads the options of COPY TO, and writes its rows byte for byte as PostgreSQL 15 does.
package copyout

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/charset"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

// Format is the value of the option FORMAT.
type Format string

// The formats.
const (
	Text   Format = "text"
	CSV    Format = "csv"
	Binary Format = "binary"
)

// Options say how rows are written.
type Options struct {
	Format   Format
	Encoding *charset.Encoding // nil for the client's

	hasHeader                      bool
	delimiter, null, quote, escape string
	quotesAll                      bool
	quotedColumns                  []string
}

// Bytes returns about how much memory the options' texts take.
func (o *Options) Bytes() int {
	const stringBytes = 32
	bytes := len(o.null)
	for _, name := range o.quotedColumns {
		bytes += stringBytes + len(name)
	}
	return bytes
}

// ReadOptions takes those of a CopyStmt, to which the grammar has also converted the old syntax.
func ReadOptions(list []*ast.Node) (*Options, *sqlstate.Error) {
	o := &Options{Format: Text}
	given := map[string]bool{}
	for _, node := range list {
		option := node.GetDefElem()
		if given[option.Defname] {
			return nil, sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options")
		}
		given[option.Defname] = true

		if err := o.set(option.Defname, option.Arg); err != nil {
			return nil, err
		}
	}

	o.setDefaults(given)
	return o, o.check(given)
}

func (o *Options) set(name string, value *ast.Node) (err *sqlstate.Error) {
	switch name {
	case "format":
		return o.setFormat(value)
	case "encoding":
		return o.setEncoding(value)
	case "force_quote":
		return o.setQuotedColumns(value)
	case "header":
		if text, _ := textOf(name, value); strings.EqualFold(text, "match") {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot use %q with HEADER in COPY TO", text)
		}
		o.hasHeader, err = booleanOf(name, value)
	case "freeze": // PostgreSQL 15 ignores it.
		_, err = booleanOf(name, value)
	case "delimiter":
		o.delimiter, err = textOf(name, value)
	case "null":
		o.null, err = textOf(name, value)
	case "quote":
		o.quote, err = textOf(name, value)
	case "escape":
		o.escape, err = textOf(name, value)
	case "force_null", "force_not_null":
		return sqlstate.New(sqlstate.FeatureNotSupported, "COPY %s only available using COPY FROM", strings.ReplaceAll(name, "_", " "))
	default:
		return sqlstate.New(sqlstate.SyntaxError, "option %q not recognized", name)
	}
	return err
}

func (o *Options) setFormat(value *ast.Node) *sqlstate.Error {
	text, err := textOf("format", value)
	o.Format = Format(text)
	if err == nil && o.Format != Text && o.Format != CSV && o.Format != Binary {
		return sqlstate.New(sqlstate.InvalidParameterValue, "COPY format %.100q not recognized", text)
	}
	return err
}

func (o *Options) setEncoding(value *ast.Node) *sqlstate.Error {
	text, err := textOf("encoding", value)
	o.Encoding = charset.Find(text)
	if err == nil && o.Encoding == nil {
		return sqlstate.New(sqlstate.InvalidParameterValue, `argument to option "encoding" must be a valid encoding name`).
			WithHint("korvet has UTF8, and the encodings with one byte for each character.")
	}
	return err
}

func (o *Options) setQuotedColumns(value *ast.Node) *sqlstate.Error {
	o.quotesAll = value.GetAStar() != nil
	if !o.quotesAll && value.GetList() == nil {
		return sqlstate.New(sqlstate.InvalidParameterValue, `argument to option "force_quote" must be a list of column names`)
	}

	for _, item := range value.GetList().GetItems() {
		o.quotedColumns = append(o.quotedColumns, strings.Clone(item.GetString_().GetSval()))
	}
	return nil
}

func textOf(option string, value *ast.Node) (string, *sqlstate.Error) {
	switch {
	case value.GetString_() != nil:
		return strings.Clone(value.GetString_().Sval), nil // It must not keep the whole statement in memory.
	case value.GetBoolean() != nil:
		return strconv.FormatBool(value.GetBoolean().Boolval), nil
	case value.GetInteger() != nil:
		return strconv.Itoa(int(value.GetInteger().Ival)), nil
	case value.GetFloat() != nil:
		return strings.Clone(value.GetFloat().Fval), nil
	case value.GetAStar() != nil:
		return "*", nil
	}
	return "", sqlstate.New(sqlstate.SyntaxError, "%s requires a parameter", option)
}

func booleanOf(option string, value *ast.Node) (bool, *sqlstate.Error) {
	text, _ := textOf(option, value)
	isNumber := value.GetInteger() != nil
	text = strings.ToLower(text)
	switch {
	case value == nil, text == "true", text == "on", isNumber && text == "1":
		return true, nil
	case text == "false", text == "off", isNumber && text == "0":
		return false, nil
	}
	return false, sqlstate.New(sqlstate.SyntaxError, "%s requires a Boolean value", option)
}

func (o *Options) setDefaults(given map[string]bool) {
	delimiter, null := "\t", `\N`
	if o.Format == CSV {
		delimiter, null = ",", ""
	}

	if !given["delimiter"] {
		o.delimiter = delimiter
	}
	if !given["null"] {
		o.null = null
	}
	if !given["quote"] {
		o.quote = `"`
	}
	if !given["escape"] {
		o.escape = o.quote
	}
}

// check returns the first of PostgreSQL's objections, in its order.
func (o *Options) check(given map[string]bool) *sqlstate.Error {
	const syntax, unsupported, invalid = sqlstate.SyntaxError, sqlstate.FeatureNotSupported, sqlstate.InvalidParameterValue
	isCSV, isBinary := o.Format == CSV, o.Format == Binary
	looksLikeEscape := strings.ContainsAny(o.delimiter, `\.abcdefghijklmnopqrstuvwxyz0123456789`)
	refuseIf := func(applies bool, code sqlstate.Code, message string) *sqlstate.Error {
		if applies {
			return sqlstate.New(code, "%s", message)
		}
		return nil
	}

	return cmp.Or(
		refuseIf(isBinary && given["delimiter"], syntax, "cannot specify DELIMITER in BINARY mode"),
		refuseIf(isBinary && given["null"], syntax, "cannot specify NULL in BINARY mode"),
		refuseIf(len(o.delimiter) != 1, unsupported, "COPY delimiter must be a single one-byte character"),
		refuseIf(strings.ContainsAny(o.delimiter, "\r\n"), invalid, "COPY delimiter cannot be newline or carriage return"),
		refuseIf(strings.ContainsAny(o.null, "\r\n"), invalid, "COPY null representation cannot use newline or carriage return"),
		refuseIf(!isCSV && looksLikeEscape, invalid, `COPY delimiter cannot be "`+o.delimiter+`"`),
		refuseIf(isBinary && o.hasHeader, unsupported, "cannot specify HEADER in BINARY mode"),
		refuseIf(!isCSV && given["quote"], unsupported, "COPY quote available only in CSV mode"),
		refuseIf(len(o.quote) != 1, unsupported, "COPY quote must be a single one-byte character"),
		refuseIf(isCSV && o.delimiter == o.quote, invalid, "COPY delimiter and quote must be different"),
		refuseIf(!isCSV && given["escape"], unsupported, "COPY escape available only in CSV mode"),
		refuseIf(len(o.escape) != 1, unsupported, "COPY escape must be a single one-byte character"),
		refuseIf(!isCSV && given["force_quote"], unsupported, "COPY force quote available only in CSV mode"),
		refuseIf(strings.Contains(o.null, o.delimiter), unsupported, "COPY delimiter must not appear in the NULL specification"),
		refuseIf(isCSV && strings.Contains(o.null, o.quote), unsupported, "CSV quote character must not appear in the NULL specification"),
	)
}
