package topicconfig

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The names of the types that contain others.
const (
	ListType   = "list"
	MapType    = "map"
	StructType = "struct"
)

// These declare a time without a zone, whose numbers are milliseconds, seconds or microseconds.
const (
	localTimestamp = "timestamp_ntz"
	localSeconds   = localTimestamp + "_s"
	localMicros    = localTimestamp + "_us"
)

const (
	// maxPrecision is the most digits of an Iceberg decimal.
	maxPrecision = 38
	// MaxTypeNesting is how many levels of lists, maps and structs a declared type may have.
	MaxTypeNesting = 12
)

var (
	simpleTypes = []string{
		"boolean", "int", "long", "float", "double", "string", "json", "binary", "uuid", "date",
		"timestamp", "timestamp_s", "timestamp_us", localTimestamp, localSeconds, localMicros,
	}
	decimalTypes = []string{"decimal", "decimal_bytes"}
	nestedTypes  = []string{ListType, MapType, StructType}
	mapKeyTypes  = []string{"string", "int", "long"}

	plainName        = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*`)
	decimalArguments = regexp.MustCompile(`^\( *(\d{1,2}) *, *(\d{1,2}) *\)`)

	errUnknownType = fmt.Errorf("the types are %s, list<T>, map<K,V>, struct<name:T>, decimal(P,S) and decimal_bytes(P,S), "+
		"where S <= P <= %d", strings.Join(simpleTypes, ", "), maxPrecision)
)

// ColumnType is a declared type.
type ColumnType struct {
	Name   string        // in lower case, as in long, decimal(10,2) or list
	Fields []ColumnField // a list's element, a map's key and value, or a struct's fields
}

// ColumnField is a part of a ColumnType.
type ColumnField struct {
	Name string
	Type ColumnType
}

// String returns the canonical spelling.
func (t ColumnType) String() string {
	if t.Fields == nil {
		return t.Name
	}

	parts := make([]string, len(t.Fields))
	for i, f := range t.Fields {
		parts[i] = f.Type.String()
		if t.Name == StructType {
			parts[i] = QuoteName(f.Name) + ":" + parts[i]
		}
	}
	return t.Name + "<" + strings.Join(parts, ",") + ">"
}

// QuoteName spells the name of a column or of a struct's field for remote.storage.iceberg.columns. It adds quotes unless
// the name is plain, so the result is never a path.
func QuoteName(name string) string {
	if name != "" && plainName.FindString(name) == name {
		return name
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

// cutQuoted reads the quoted name with which a text begins. ok is false if there is none, or it has no end.
func cutQuoted(text string) (name, rest string, ok bool) {
	if !strings.HasPrefix(text, `"`) {
		return "", text, false
	}

	for i := 1; i < len(text); i++ {
		switch {
		case strings.HasPrefix(text[i:], `""`):
			i++
		case text[i] == '"':
			return strings.ReplaceAll(text[1:i], `""`, `"`), text[i+1:], true
		}
	}
	return "", text, false
}

// ParseColumnType reads a type in any case, with any spaces between its parts. The error is meant for users.
func ParseColumnType(text string) (ColumnType, error) {
	p := typeParser{rest: text}
	t, err := p.parseType(0)
	if err == nil && strings.TrimSpace(p.rest) != "" {
		return ColumnType{}, errUnknownType
	}
	return t, err
}

// typeParser consumes the text of a type.
type typeParser struct{ rest string }

// accept consumes a token if it comes next.
func (p *typeParser) accept(token string) (found bool) {
	p.rest, found = strings.CutPrefix(strings.TrimSpace(p.rest), token)
	return found
}

// word consumes a plain name, or returns "".
func (p *typeParser) word() string {
	p.rest = strings.TrimSpace(p.rest)
	word := plainName.FindString(p.rest)
	p.rest = strings.TrimSpace(p.rest[len(word):])
	return word
}

// parseType reads a type that is inside depth others.
func (p *typeParser) parseType(depth int) (ColumnType, error) {
	name := strings.ToLower(p.word())
	switch {
	case slices.Contains(simpleTypes, name):
		return ColumnType{Name: name}, nil
	case slices.Contains(decimalTypes, name):
		return p.parseDecimal(name)
	case !slices.Contains(nestedTypes, name) || !p.accept("<"):
		return ColumnType{}, errUnknownType
	case depth == MaxTypeNesting:
		return ColumnType{}, fmt.Errorf("a type can have at most %d levels", MaxTypeNesting)
	}

	fields, err := p.parseFields(name, depth+1)
	if err != nil {
		return ColumnType{}, err
	}
	t := ColumnType{Name: name, Fields: fields}
	return t, t.checkFields()
}

func (p *typeParser) parseDecimal(name string) (ColumnType, error) {
	parts := decimalArguments.FindStringSubmatch(p.rest)
	if parts == nil {
		return ColumnType{}, errUnknownType
	}
	p.rest = p.rest[len(parts[0]):]

	precision, _ := strconv.Atoi(parts[1])
	scale, _ := strconv.Atoi(parts[2])
	if precision < 1 || precision > maxPrecision || scale > precision {
		return ColumnType{}, errUnknownType
	}
	return ColumnType{Name: fmt.Sprintf("%s(%d,%d)", name, precision, scale)}, nil
}

// parseFields reads the parts of a nested type, and its closing bracket.
func (p *typeParser) parseFields(container string, depth int) (fields []ColumnField, err error) {
	for {
		var f ColumnField
		f.Name, err = p.parseFieldName(container, len(fields))
		if err != nil {
			return nil, err
		}
		f.Type, err = p.parseType(depth)
		if err != nil {
			return nil, err
		}
		fields = append(fields, f)

		if p.accept(">") {
			return fields, nil
		}
		if !p.accept(",") {
			return nil, fmt.Errorf("a %s must end with >", container)
		}
	}
}

// parseFieldName reads the name of a struct's field and its colon. The parts of other types have Iceberg's names.
func (p *typeParser) parseFieldName(container string, position int) (string, error) {
	switch {
	case container == ListType:
		return "element", nil
	case container == MapType && position == 0:
		return "key", nil
	case container == MapType:
		return "value", nil
	}

	name := p.word()
	if name == "" {
		name, p.rest, _ = cutQuoted(p.rest)
	}
	if name == "" || !p.accept(":") {
		return "", errors.New("a struct has fields name:type, whose names are letters, digits and _, or in double quotes")
	}
	return name, nil
}

func (t ColumnType) checkFields() error {
	switch {
	case t.Name == ListType && len(t.Fields) != 1:
		return errors.New("a list has one type, as in list<long>")
	case t.Name == MapType && (len(t.Fields) != 2 || !slices.Contains(mapKeyTypes, t.Fields[0].Type.Name)):
		return errors.New("a map has two types, of which the first is string, int or long, as in map<string,double>")
	}

	seen := map[string]bool{}
	for _, f := range t.Fields {
		folded := strings.ToLower(f.Name) // Engines ignore case.
		if seen[folded] {
			return fmt.Errorf("a struct has the field %q twice", f.Name)
		}
		seen[folded] = true
	}
	return nil
}
