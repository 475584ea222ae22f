package rows

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/schema/codec"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// missingValues are what databases, R and spreadsheets write in place of a number.
var missingValues = []string{"NA", "N/A", "n/a", "#N/A", "NULL", "null", "None", `\N`, "NaN", "nan"}

const missingAdvice = "if it stands for no value, name it with --missing-value"

// booleans are the spellings for a field that is known to be boolean.
var booleans = map[string]string{
	"true": "true", "t": "true", "yes": "true", "y": "true", "1": "true",
	"false": "false", "f": "false", "no": "false", "n": "false", "0": "false",
}

// The reasons why a cell is not taken for a number. Each follows the cell's text in a message.
var (
	errNoNumber    = errors.New("is not a number")
	errAmbiguous   = errors.New("depends on the decimal mark, which --decimal-mark names")
	errCode        = errors.New("would not stay exact as a number")
	errVersion     = errors.New("is among values like 1.9 and 1.10, which may be codes")
	errOtherKind   = errors.New("is of another type than the values above it")
	errNumericDate = errors.New("may be a spreadsheet's date: write it as in 2026-01-31, or pass --number-column " +
		"if it is in the schema's unit")
)

// column converts the cells of one CSV column to JSON.
type column struct {
	name    string
	unnamed bool   // its cell in the header is blank
	isKey   bool   // it converts the fields of finished values, and not cells
	label   []byte // the name in JSON, with its colon
	sink    Sink

	stated   codec.Kinds // by a schema or a flag; if it is empty, the kind is inferred
	inferred codec.Kinds // none at first, then Number or Boolean, and Text for good once a cell is anything else

	firstMisfit *misfit // the cell that has made the column text
	// keepsKind sends only a misfit itself as text. A typed table would take the numbers below it for odd values too.
	keepsKind            bool
	takesLongs           bool // an integer above 2^53 is a number, unless the column has fractions
	sawLong, sawFraction bool

	mark         byte // the decimal mark that the user or a cell has settled, or 0
	assumedMark  byte // the one that the rest of the file suggests, or 0
	commaIsList  bool // "1,2" does not settle the mark
	fractions    fractions
	sawNullAlias bool
	sawNullText  bool
	sawCodes     bool
	unit         string      // of the amounts so far
	dates        *dateColumn // nil unless the cells are converted to dates
}

// appendCell appends a cell's JSON, or nothing to leave the field out.
func (c *column) appendCell(out []byte, line int, cell string) ([]byte, error) {
	trimmed := strings.TrimSpace(cell)
	switch {
	case c.unnamed && trimmed == "":
		return out, nil
	case c.dates != nil:
		return c.appendDate(out, line, cell)
	case c.stated != 0:
		return c.appendStated(out, line, cell)
	case cell == "":
		return append(out, "null"...), nil
	case c.inferred == codec.Text:
		return appendString(out, cell), nil
	case trimmed == "", c.inferred != 0 && c.isNullAlias(line, trimmed):
		return append(out, "null"...), nil
	}

	value, err := c.infer(out, trimmed)
	mayBeCode := err == nil && c.fractions.areCodes()
	if mayBeCode && !c.keepsKind {
		err = errVersion
	}
	switch {
	case err == nil && mayBeCode:
		c.warnOfCodes(line, trimmed)
		return value, nil
	case err == nil:
		return value, nil
	case c.keepsKind && c.inferred != 0:
		c.sink.Warn("conflict "+c.name, fmt.Sprintf("line %d: column %q: %.40q %v, so the table may have null for it; %s keeps "+
			"the whole column as text", line, c.name, trimmed, err, Option("--text-column", c.name)))
	default:
		c.becomeText(line, trimmed, err)
	}
	return appendString(out, cell), nil
}

// warnOfCodes says that a column stays numeric although 1.1 and 1.10 may mean different things in it.
func (c *column) warnOfCodes(line int, text string) {
	if c.sawCodes {
		return
	}

	c.sawCodes = true
	c.sink.Warn("codes "+c.name, fmt.Sprintf("line %d: column %q: %.40q %v, but the table has them as numbers; %s keeps "+
		"the whole column as text", line, c.name, text, errVersion, Option("--text-column", c.name)))
}

// learn infers the kind from the first rows before any is sent, so that 10115 is text if 01067 follows it.
func (c *column) learn(sample []row, index int) {
	var lastZero row
	for _, r := range sample {
		text := sampleCell(r, index)
		if text == "" {
			continue
		}
		if _, err := c.infer(nil, text); err != nil {
			if err == errNoNumber && isMostlyNumbers(sample, index) {
				c.inferred = codec.Number // The user expects numbers, and needs the warning.
			}
			c.becomeText(r.line, text, err)
			return
		}
		if strings.HasSuffix(text, "0") && strings.Contains(text, ".") {
			lastZero = r
		}
	}

	if c.fractions.areCodes() {
		c.becomeText(lastZero.line, sampleCell(lastZero, index), errVersion)
	}
}

func isMostlyNumbers(sample []row, index int) bool {
	numbers := 0
	for _, r := range sample {
		if looksNumeric(sampleCell(r, index)) {
			numbers++
		}
	}
	return numbers > len(sample)/2
}

// learnMark settles the decimal mark if the first rows have only numbers, and one of them shows it.
func (c *column) learnMark(sample []row, index int) {
	stated := c.mark
	for _, r := range sample {
		text := sampleCell(r, index)
		if c.takesAmounts() {
			text, _ = cutUnit(text)
		}
		if text != "" && !looksNumeric(text) {
			c.mark = stated
			return
		}
		c.settleMark(text)
	}
}

// sampleCell returns "" for a cell that says nothing about its column's kind.
func sampleCell(r row, index int) string {
	if index >= len(r.cells) {
		return ""
	}
	text := strings.TrimSpace(r.cells[index])
	if slices.Contains(missingValues, text) {
		return ""
	}
	return text
}

// infer converts a cell that is a number or a boolean like those above it.
func (c *column) infer(out []byte, text string) ([]byte, error) {
	if !isDigit(text[0]) && (strings.EqualFold(text, "true") || strings.EqualFold(text, "false")) {
		return append(out, booleans[strings.ToLower(text[:1])]...), c.keepKind(codec.Boolean)
	}

	n, err := c.number(text)
	switch {
	case err != nil && c.inferred == codec.Boolean:
		return nil, errOtherKind
	case err != nil:
		return nil, err
	case !c.staysExact(&n):
		return nil, errCode
	case c.mark != ',':
		c.fractions.add(n)
	}
	return n.appendJSON(out), c.keepKind(codec.Number)
}

// staysExact reports whether the column can take a number without losing anything of it, or of those above it.
func (c *column) staysExact(n *number) bool {
	if n.isCode() {
		isLong := c.takesLongs && n.isLong() && !c.sawFraction
		c.sawLong = c.sawLong || isLong
		return isLong
	}

	hasFraction := n.fraction != "" || n.exponent != ""
	if hasFraction && c.sawLong {
		return false
	}
	c.sawFraction = c.sawFraction || hasFraction
	return true
}

func (c *column) keepKind(kind codec.Kinds) error {
	c.inferred = cmp.Or(c.inferred, kind)
	if c.inferred != kind {
		return errOtherKind
	}
	return nil
}

// becomeText warns unless the column has been plainly text, or codes such as 007, from its first value on.
func (c *column) becomeText(line int, text string, cause error) {
	message := fmt.Sprintf("line %d: column %q is text, because %.40q %v", line, c.name, text, cause)
	if cause == errCode || cause == errVersion {
		message += "; choose its type with --number-column or --text-column"
	} else if cause != errAmbiguous && !strings.ContainsAny(text, "0123456789") {
		message += "; " + missingAdvice
	}
	if c.inferred != 0 || cause == errAmbiguous {
		c.sink.Warn("text "+c.name, message)
	}

	c.inferred = codec.Text
	c.firstMisfit = &misfit{line, text, cause}
	if c.sink.BecameText != nil {
		c.sink.BecameText(c.name, line, text)
	}
}

func (c *column) isNullAlias(line int, text string) bool {
	isAlias := text != "" && !isDigit(text[0]) && slices.Contains(missingValues, text)
	if isAlias && !c.sawNullAlias {
		c.sawNullAlias = true
		c.sink.Warn("null", fmt.Sprintf("line %d: %q is read as a missing value in column %q, and in others that are not text",
			line, text, c.name))
	}
	return isAlias
}

func (c *column) settleMark(text string) {
	if c.mark != 0 || (!strings.Contains(text, ".") && !strings.Contains(text, ",")) {
		return
	}
	if mark := evidentMark(text); mark == '.' || !c.commaIsList {
		c.mark = mark
	}
}

// number accepts thousands separators only once the column's own mark is settled, since ids and addresses have groups
// of three digits too. Amounts with a unit are no ids, so for them the mark that the file suggests is enough.
func (c *column) number(text string) (number, error) {
	c.settleMark(text)
	mark := cmp.Or(c.mark, c.assumedMark)
	n, ok := parseNumber(text, cmp.Or(mark, '.'))
	allowsGroups := c.mark != 0 || (c.unit != "" && mark != 0)
	switch {
	case !ok && (c.mark != 0 || !looksNumeric(text)):
		return n, errNoNumber
	case !ok, n.grouped && !allowsGroups, n.fraction != "" && mark == 0:
		return n, errAmbiguous
	case n.fraction != "":
		c.mark = mark
	}
	return n, nil
}

// appendStated writes a cell as a kind that the column takes. What fits none is a string, which the schema refuses.
func (c *column) appendStated(out []byte, line int, cell string) ([]byte, error) {
	text := strings.TrimSpace(cell)
	takesStrings := c.stated.Has(codec.Text | codec.Symbol)
	isMissing := cell == "" || (text == "" && !c.stated.Has(codec.Text))
	if !takesStrings && c.stated.Has(codec.Null) && c.isNullAlias(line, text) {
		isMissing = true
	}

	switch {
	case isMissing && c.stated.Has(codec.Null):
		return append(out, "null"...), nil
	case isMissing && !c.stated.Has(codec.Text):
		return out, nil // The field gets its default, if it has one.
	case c.stated.Has(codec.Nested) && isNested(text):
		return append(out, text...), nil
	}

	if c.stated.Has(codec.Number) {
		n, err := c.statedNumber(line, text)
		staysText := takesStrings && n.isCode()
		if err == nil && c.stated.Has(codec.Time) && !c.isKey && n.mayBeSpreadsheetDate() {
			return nil, c.refuse(text, errNumericDate)
		}
		if err == nil && !staysText {
			return n.appendJSON(out), nil
		}
		isSpecial := text == "NaN" || strings.TrimPrefix(text, "-") == "Infinity"
		if c.stated&^codec.Null == codec.Number && !isSpecial {
			return nil, c.refuse(text, err)
		}
	}

	if c.stated.Has(codec.Boolean) {
		value := booleans[strings.ToLower(text)]
		if value != "" && (!takesStrings || value == text) {
			return append(out, value...), nil
		}
	}
	return appendString(out, cell), nil
}

// takesAmounts reports whether a cell such as $5 can only be meant as a number.
func (c *column) takesAmounts() bool { return c.stated&^codec.Null == codec.Number && !c.isKey }

func (c *column) statedNumber(line int, text string) (number, error) {
	if c.takesAmounts() {
		return c.amount(line, text)
	}
	return c.number(text)
}

func (c *column) refuse(text string, cause error) error {
	if !c.isKey && !strings.ContainsAny(text, "0123456789") {
		cause = fmt.Errorf("%w; %s", cause, missingAdvice)
	}
	return fmt.Errorf("column %q: %.40q %w", c.name, text, cause)
}

func isNested(text string) bool {
	return (strings.HasPrefix(text, "{") || strings.HasPrefix(text, "[")) && jsonscan.Value([]byte(text)) != nil
}
