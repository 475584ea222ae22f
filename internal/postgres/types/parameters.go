package types

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/korvet-io/korvet/internal/query/engine"
)

// These bound a parameter as text. In the binary form of a numeric, ten bytes can stand for 130,000 digits.
const (
	maxNumericBytes = 400
	maxArrayBytes   = 32 << 20
)

// Decode returns the value of a parameter of this type. nil is NULL.
func (t Type) Decode(data []byte, isBinary bool) (engine.Value, error) {
	if data == nil {
		return engine.Value{}, nil
	}
	if t.Element != nil {
		return t.Element.decodeArray(data, isBinary)
	}

	text, err := t.decode(pgtype.NewMap(), data, isBinary)
	return engine.ValueOf(t.parameterType([]string{text}), text), err
}

func (t Type) decodeArray(data []byte, isBinary bool) (engine.Value, error) {
	var elements [][]byte
	var err error
	if isBinary {
		elements, err = splitBinaryArray(data)
	} else {
		elements, err = SplitTextArray(string(data))
	}
	if err != nil {
		return engine.Value{}, err
	}

	codecs := pgtype.NewMap()
	list := make([]*string, len(elements))
	var texts []string
	bytes := 0
	for i, element := range elements {
		if element == nil {
			continue
		}
		text, err := t.decode(codecs, element, isBinary)
		if err != nil {
			return engine.Value{}, err
		}

		bytes += len(text)
		if bytes > maxArrayBytes {
			return engine.Value{}, fmt.Errorf("the array takes more than %d MiB as text", maxArrayBytes>>20)
		}
		list[i] = &text
		texts = append(texts, text)
	}
	return engine.ListOf(t.parameterType(texts), list), nil
}

// Sample returns some value of this type, with which a statement can be described. NULL would not do, because DuckDB
// gives it no type, and neither to an expression that it makes NULL.
func (t Type) Sample() engine.Value {
	if t.Element != nil {
		return engine.ListOf(t.Element.parameterType([]string{"1.5"}), nil)
	}

	text := "1"
	switch t.OID {
	case pgtype.TextOID, pgtype.VarcharOID:
		text = "ms" // DuckDB reads a unit of time or a template for one when it binds, and this is both.
	case pgtype.NumericOID:
		text = "1.5"
	case pgtype.DateOID, pgtype.TimestampOID, pgtype.TimestamptzOID:
		text = "2000-01-01"
	case pgtype.TimeOID, pgtype.IntervalOID:
		text = "01:00:00"
	case pgtype.UUIDOID:
		text = strings.Repeat("0", 32)
	}
	return engine.ValueOf(t.parameterType([]string{text}), text)
}

// parameterType returns DuckDB's type for some values of this type.
func (t Type) parameterType(texts []string) string {
	if t.OID == pgtype.NumericOID {
		return engine.DecimalType(texts)
	}
	if t.Is(JSON, JSONB) {
		return "JSON"
	}
	name, _, _ := strings.Cut(t.duckDB, ",")
	return name
}

// decode returns a text that DuckDB casts to the value that PostgreSQL would read.
func (t Type) decode(codecs *pgtype.Map, data []byte, isBinary bool) (text string, err error) {
	if t.OID == pgtype.ByteaOID {
		return DecodeBytea(data, isBinary)
	}

	text = string(data)
	if isBinary {
		text, err = t.binaryToText(codecs, data)
	}
	switch {
	case err != nil:
		return "", err
	case !utf8.ValidString(text):
		return "", errors.New("the text is not UTF-8")
	}
	return t.checkText(text)
}

func (t Type) binaryToText(codecs *pgtype.Map, data []byte) (string, error) {
	switch {
	case t.OID == pgtype.JSONBOID:
		return strings.TrimPrefix(string(data), "\x01"), nil // the version of the form
	case t.Category == 'S' || t.OID == pgtype.JSONOID:
		return string(data), nil
	}

	known, _ := codecs.TypeForOID(t.OID) // pgtype has all of our types.
	value, err := known.Codec.DecodeValue(codecs, t.OID, pgtype.BinaryFormatCode, data)
	if err != nil {
		return "", err
	}
	text, err := codecs.Encode(t.OID, pgtype.TextFormatCode, value, nil)
	return string(text), err
}

var (
	numericText = regexp.MustCompile(`^(?i)-?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$`)
	// dateOffset matches a date with an offset, as JDBC's driver sends it.
	dateOffset   = regexp.MustCompile(`^(\d+-\d\d-\d\d) ([-+][\d:]+)$`)
	clockAndZone = regexp.MustCompile(`^((?:[\d-]+[ T])?\d\d?:\d\d)(:\d\d(?:\.\d+)?)?\s*([-+][\d:]+|[A-Za-z][\w/+-]*)?$`)
)

// checkText handles the texts that DuckDB would read in another way.
func (t Type) checkText(text string) (string, error) {
	trimmed := strings.TrimSpace(text)
	switch t.OID {
	case pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID: // DuckDB would round a fraction.
		_, err := strconv.ParseInt(trimmed, 10, 8*int(t.Size))
		return trimmed, errors.Unwrap(err)
	case pgtype.NumericOID:
		trimmed = strings.TrimPrefix(trimmed, "+")
		if len(trimmed) > maxNumericBytes || !numericText.MatchString(trimmed) {
			return "", fmt.Errorf("it must be a finite number of at most %d characters", maxNumericBytes)
		}
		return trimmed, nil
	case pgtype.BoolOID:
		var b pgtype.Bool
		err := pgtype.NewMap().Scan(t.OID, pgtype.TextFormatCode, []byte(trimmed), &b)
		return strconv.FormatBool(b.Bool), err
	case pgtype.DateOID, pgtype.TimeOID, pgtype.TimestampOID: // PostgreSQL ignores an offset, and DuckDB would apply it.
		return checkMoment(dateOffset.ReplaceAllString(trimmed, "$1"), false)
	case pgtype.TimestamptzOID:
		return checkMoment(dateOffset.ReplaceAllString(trimmed, "$1 00:00:00$2"), true)
	}
	return text, nil
}

// checkMoment gives a time of day and its offset the one form that DuckDB reads.
func checkMoment(text string, keepsOffset bool) (string, error) {
	text, isBC := strings.CutSuffix(text, " BC")
	if match := clockAndZone.FindStringSubmatch(text); match != nil {
		zone := match[3]
		switch {
		case strings.EqualFold(zone, "am"), strings.EqualFold(zone, "pm"):
			return "", errors.New("the clock must have 24 hours")
		case !keepsOffset, zone == "":
			zone = ""
		case slices.Contains([]string{"Z", "UTC", "GMT"}, strings.ToUpper(zone)):
			zone = "+00"
		case strings.Contains(zone, "/"):
			zone = " " + zone
		case zone[0] != '+' && zone[0] != '-': // DuckDB would take BST for Bangladesh's time.
			return "", errors.New("a zone must be an offset, or a name such as Europe/Rome")
		}
		text = match[1] + cmp.Or(match[2], ":00") + zone
	}

	if isBC { // DuckDB expects the era after the date.
		date, clock, _ := strings.Cut(text, " ")
		text = strings.TrimSpace(date + " (BC) " + clock)
	}
	return text, nil
}

// byteaEscape matches the escapes of bytea's older text form, and any other backslash.
var byteaEscape = regexp.MustCompile(`\\(\\|[0-3][0-7][0-7])?`)

// DecodeBytea returns the text that DuckDB casts to the BLOB with the value of a bytea.
func DecodeBytea(data []byte, isBinary bool) (_ string, err error) {
	digits, isHex := strings.CutPrefix(string(data), `\x`)
	switch {
	case isBinary:
	case isHex:
		data, err = hex.DecodeString(digits)
	default:
		data = byteaEscape.ReplaceAllFunc(data, func(escape []byte) []byte {
			value, _, _, invalid := strconv.UnquoteChar(string(escape), 0)
			err = cmp.Or(err, invalid)
			return []byte{byte(value)}
		})
	}
	return engine.BlobText(data), err
}
