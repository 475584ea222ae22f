package typedcolumns

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// A column's comment stores all that korvet must know to fill it: its role, origin, kind and source, the field's name
// as a JSON string, and notes. Most parts are empty in the usual case:
//
//	of the value's field "price"
//	backfill in progress: widened: of the value's field "price"
//	of the changed row's field "town", from a schema, known as ["town","schema 1: town"]
const (
	valueComment = "of the value" + fieldComment
	fieldComment = "'s field "
	pathNote     = ", as a path"
	aliasesNote  = ", known as "
	// undecidedNote lists the undecided parts of a column, each as the names that lead there, as in ".tags.element". The
	// column itself is "".
	undecidedNote = ", type not yet known of "
	// defaultsNote has the defaults of the column's parts, by the same paths.
	defaultsNote = ", with the defaults "
	// declaredNote has the declared types of its nested fields, likewise.
	declaredNote = ", with the declared types "
)

var (
	roleComments   = []string{Pending: "backfill in progress: ", Retired: "no longer filled: ", Empty: "no values yet: "}
	originComments = []string{widened: "widened: ", declared: "declared: "}
	sourceComments = []string{
		Value: "of the value", Row: "of the changed row", Operation: "of the change's operation", Key: "of the key",
		Leftovers: "the values that have no column, as JSON by path",
	}
	inputNotes = []string{schemaOrJSON: ", from JSON or a schema", schemaOnly: ", from a schema"}
)

// Comment is the column's comment in the table.
func (c Column) Comment() string {
	text := roleComments[c.Role] + originComments[c.origin] + kindOf[c.kind].comment + sourceComments[c.Source]
	if c.Field != "" {
		text += fieldComment + encode(c.Field)
	}
	text += inputNotes[c.input]
	if c.path {
		text += pathNote
	}
	if paths := undecidedPaths(&c.Column); paths != nil {
		text += undecidedNote + encode(paths)
	}
	if defaults := defaultsByPath(&c.Column); defaults != nil {
		text += defaultsNote + encode(defaults)
	}
	if c.HasDeclaredType() {
		text += declaredNote + encode(declaredByPath(&c.Column))
	}
	if c.Aliases != nil {
		text += aliasesNote + encode(c.Aliases)
	}
	return text
}

func encode(note any) string {
	text, _ := json.Marshal(note) // Strings and valid JSON cannot fail to encode.
	return string(text)
}

// parseColumn recognizes a typed column by its comment. Variants look like primary columns; NewSet separates them.
func parseColumn(f iceberg.NestedField) (Column, bool) {
	role, rest := cutAny(f.Doc, roleComments)
	typedBy, rest := cutAny(rest, originComments)
	typ, ok := storedType(f.ID, f.Name, f.Type, 0)
	if !ok || f.Required {
		return Column{}, false
	}

	for k := range kinds {
		c := Column{Column: typ, Role: Role(role), origin: origin(typedBy), kind: k}
		c.Unbounded = k == kindJSON
		text, ok := strings.CutPrefix(rest, kindOf[k].comment)
		if !ok || !c.parseSource(text) {
			continue
		}
		if kindOf[k].stored == typ.Kind || k == kindTyped || c.isLocalEpoch() {
			return c, true
		}
	}
	return Column{}, false
}

// parseSource reads the part of a comment that begins with the source, as in `of the value's field "price"`, and
// reports whether it is valid.
func (c *Column) parseSource(text string) bool {
	source, rest := cutAny(text, sourceComments)
	c.Source = Source(source)
	if rest == text {
		return false
	}

	if quoted, ok := strings.CutPrefix(rest, fieldComment); ok {
		rest, ok = cutJSON(quoted, &c.Field)
		if !ok {
			return false
		}
	}

	in, rest := cutAny(rest, inputNotes)
	c.input = input(in)
	rest, c.path = strings.CutPrefix(rest, pathNote)
	rest, ok := c.parseFieldNotes(rest)
	if !ok {
		return false
	}
	if list, ok := strings.CutPrefix(rest, aliasesNote); ok {
		return json.Unmarshal([]byte(list), &c.Aliases) == nil && len(c.Aliases) > 0
	}
	return rest == "" && (c.Field != "" || c.input != plainJSON || c.HoldsLeftovers())
}

// parseFieldNotes reads the notes on the column's parts with which a text begins, and returns the rest.
func (c *Column) parseFieldNotes(text string) (rest string, ok bool) {
	var undecided []string
	var defaults map[string][]datafile.Default
	var types map[string]string
	notes := []struct {
		prefix string
		value  any
	}{{undecidedNote, &undecided}, {defaultsNote, &defaults}, {declaredNote, &types}}

	rest = text
	for _, note := range notes {
		if value, found := strings.CutPrefix(rest, note.prefix); found {
			rest, ok = cutJSON(value, note.value)
			if !ok {
				return "", false
			}
		}
	}
	if rest == text {
		return rest, true
	}

	visitFields(&c.Column, "", func(f *datafile.Column, path string) {
		f.Undecided = !f.Kind.Nested() && slices.Contains(undecided, path)
		f.Defaults = defaults[path]

		if types[path] == "" {
			return
		}

		// An engine may have changed the field's type or the comment.
		if stated, valid := declaredPrimitive(types[path]); valid && path != "" && stated.Type().Equals(icebergType(f)) {
			f.DeclaredType = types[path]
		}
	})
	return rest, true
}

// cutJSON decodes the JSON value with which a text begins, and returns the rest.
func cutJSON(text string, value any) (rest string, ok bool) {
	d := json.NewDecoder(strings.NewReader(text))
	err := d.Decode(value)
	return text[d.InputOffset():], err == nil
}

func undecidedPaths(c *datafile.Column) (paths []string) {
	visitFields(c, "", func(f *datafile.Column, path string) {
		if f.Undecided {
			paths = append(paths, path)
		}
	})
	return paths
}

func declaredByPath(c *datafile.Column) map[string]string {
	types := map[string]string{}
	visitFields(c, "", func(f *datafile.Column, path string) {
		if f.DeclaredType != "" {
			types[path] = f.DeclaredType
		}
	})
	return types
}

// cutAny removes one of the prefixes from text and returns its index, or 0.
func cutAny(text string, prefixes []string) (int, string) {
	for i, prefix := range prefixes {
		if rest, ok := strings.CutPrefix(text, prefix); ok && prefix != "" {
			return i, rest
		}
	}
	return 0, text
}
