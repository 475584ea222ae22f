package topicconfig

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	// MaxDeclaredColumns bounds remote.storage.iceberg.columns: every column takes memory in each open data file.
	MaxDeclaredColumns = 1000
	// maxDeclaredBeforeFormat9 is that bound in korvet 0.8.0, which ignores a longer list.
	maxDeclaredBeforeFormat9 = 256
)

// Declaration is one entry of remote.storage.iceberg.columns.
type Declaration struct {
	Field    string
	Type     string // canonical
	IsQuoted bool
}

// IsPath reports whether the name also leads into nested fields.
func (d Declaration) IsPath() bool { return !d.IsQuoted && strings.Contains(d.Field, ".") }

// DeclaredColumns returns the topic's declarations in their order.
func (e *Effective) DeclaredColumns() []Declaration {
	declared, _ := parseColumns(e.remoteColumns)
	return declared
}

func checkColumns(v string) string {
	_, reason := parseColumns(v)
	return reason
}

// parseColumns reads a list of field:type, or gives the reason why it is invalid.
func parseColumns(v string) (declared []Declaration, reason string) {
	seen := map[string]bool{}
	for _, entry := range SplitList(v) {
		d, err := parseDeclaration(entry)
		switch {
		case err != nil:
			return nil, fmt.Sprintf("%q must be field:type: %v", entry, err)
		case seen[d.Field]:
			return nil, fmt.Sprintf("field %q is declared twice", d.Field)
		case len(declared) == MaxDeclaredColumns:
			return nil, fmt.Sprintf("at most %d columns can be declared", MaxDeclaredColumns)
		}
		seen[d.Field] = true
		declared = append(declared, d)
	}
	return declared, ""
}

// parseDeclaration returns the field's name even if its type is invalid. A name may contain colons.
func parseDeclaration(entry string) (d Declaration, _ error) {
	name, rest, isQuoted := cutQuoted(entry)
	typeName, hasColon := strings.CutPrefix(strings.TrimSpace(rest), ":")
	d.IsQuoted = isQuoted && hasColon
	if !d.IsQuoted {
		colon := strings.LastIndexByte(entry[:firstBracket(entry)], ':')
		name, typeName = strings.TrimSpace(entry[:max(colon, 0)]), entry[colon+1:]
	}
	d.Field = name

	t, err := ParseColumnType(typeName)
	switch {
	case err != nil:
		return d, err
	case !utf8.ValidString(entry):
		return d, errors.New("it is not UTF-8")
	case name == "":
		return d, errors.New("the field has no name")
	case t.Fields != nil && d.IsPath():
		return d, errors.New("only a top-level field can be a list, map or struct: put a name with dots in double quotes")
	}
	d.Type = t.String()
	return d, nil
}

// firstBracket returns the position of the bracket that opens a declaration's type, or the length of the text.
func firstBracket(entry string) int {
	for i := range len(entry) {
		if opensType(entry, i) {
			return i
		}
	}
	return len(entry)
}

// opensType reports whether a text has a bracket at a position, after a colon and the name of a type that takes one.
func opensType(text string, at int) bool {
	if text[at] != '<' && text[at] != '(' {
		return false
	}

	before := strings.TrimSpace(text[:at])
	return slices.ContainsFunc(slices.Concat(decimalTypes, nestedTypes), func(name string) bool {
		start := len(before) - len(name)
		return start > 0 && strings.EqualFold(before[start:], name) && strings.HasSuffix(strings.TrimSpace(before[:start]), ":")
	})
}

// itemEnd returns the position of the comma that ends a list's first item, or the length of the list. The commas in a
// declaration's quoted names and in its type separate nothing.
func itemEnd(list string) int {
	at := 0
	if _, rest, isQuoted := cutQuoted(strings.TrimLeft(list, " \t\r\n")); isQuoted {
		at = len(list) - len(rest)
	}

	for depth := 0; at < len(list); at++ {
		switch c := list[at]; {
		case depth == 0 && c == ',':
			return at
		case depth == 0 && opensType(list, at), depth > 0 && (c == '<' || c == '('):
			depth++
		case depth > 0 && (c == '>' || c == ')'):
			depth--
		case depth > 0 && c == '"':
			if _, rest, isQuoted := cutQuoted(list[at:]); isQuoted {
				at = len(list) - len(rest) - 1
			}
		}
	}
	return len(list)
}

// AppendItem adds an item to the list of a setting, which it may modify. A declared type replaces its field's earlier one.
func AppendItem(setting string, items []string, item string) []string {
	added, _ := parseDeclaration(item)
	replaced := func(earlier string) bool {
		d, _ := parseDeclaration(earlier)
		return setting == remoteColumns && d.Field == added.Field
	}
	return append(slices.DeleteFunc(items, replaced), item)
}

// checkDeclaredTypes refuses the declarations that the storage format is too old for.
func (s *Schema) checkDeclaredTypes(topic string, own map[string]string) error {
	declared, _ := parseColumns(own[remoteColumns])
	for _, feature := range featuresOf(declared) {
		if err := s.Require(feature); err != nil {
			return s.refuse(topic, own, remoteColumns, "%s", err)
		}
	}
	return nil
}

func featuresOf(declared []Declaration) (features []Feature) {
	if len(declared) > maxDeclaredBeforeFormat9 {
		features = append(features, ManyDeclarations)
	}

	for _, d := range declared {
		isNested := strings.HasSuffix(d.Type, ">")
		switch {
		case d.Type == localSeconds, d.Type == localMicros:
			features = append(features, LocalEpochs)
		case d.IsQuoted, isNested, slices.Contains([]string{"int", "float", "uuid", "binary"}, d.Type):
			features = append(features, ExactTypes)
		}
	}
	return features
}
