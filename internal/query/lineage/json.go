package lineage

import (
	"regexp"
	"strings"

	"github.com/korvet-io/korvet/internal/query/plantree"
)

// A nested column keeps its fields apart as JSON, so customer->>'name' does not use the customer's age.

func isNested(typeID string) bool { return typeID == "STRUCT" || typeID == "LIST" || typeID == "MAP" }

func isJSON(n plantree.Node) bool {
	return n.Child("return_type").Child("type_info").Text("alias") == "JSON"
}

// maxOrigins bounds the origins of a document, which double with each key.
const maxOrigins = 256

var (
	// simplePath matches the paths that lead to one value by words and indexes, or from there to all elements of an array.
	simplePath = regexp.MustCompile(`^\$((?:\.\w+|\[\d+\])*)(?:\[\*\])?$`)
	simpleKey  = regexp.MustCompile(`^[A-Za-z_]\w*$`)
	pathStep   = regexp.MustCompile(`\.\w+|\[`)
)

// atJSONPath returns the value at a path into a document. It returns false unless the path is a simple constant.
func (a *analysis) atJSONPath(document value, path plantree.Node) (_ value, isKnown bool) {
	text, _ := path.ConstantText()
	if simpleKey.MatchString(text) {
		text = "$." + text
	}
	parts := simplePath.FindStringSubmatch(text)
	if parts == nil {
		return nil, false
	}

	for _, step := range pathStep.FindAllString(parts[1], -1) {
		if len(document) > maxOrigins {
			return nil, false
		}
		if key, isKey := strings.CutPrefix(step, "."); isKey {
			document = merge(document.member(key), document.member("value")) // of a struct, or of a map
		} else {
			document = a.entryOf(document, "element")
		}
	}
	return document, true
}
