package engine

import (
	"regexp"
	"strings"
)

// maxTypeDepth bounds the nesting of a type whose values become nested JSON. Deeper values become text.
const maxTypeDepth = 32

// sqlType is the type of a column or of a part of it.
type sqlType struct {
	name     string    // such as BIGINT, LIST, MAP or STRUCT, without parameters
	field    string    // its name in a struct, if it has one
	children []sqlType // a list's element, a map's key and value, or a struct's fields
}

var (
	typeName   = regexp.MustCompile(`^("NULL"|\w+( WITH TIME ZONE)?)`)
	fieldName  = regexp.MustCompile(`^(("[^"]*")+|\w+) `)
	parameters = regexp.MustCompile(`^\(('[^']*'|[^'()])*\)`)
	listSuffix = regexp.MustCompile(`^\[\d*\]`)
)

// parseType reads a type as DESCRIBE prints it. It returns VARCHAR for what it does not understand, since every value
// can be cast to that.
func parseType(text string) sqlType {
	p := typeParser{rest: text}
	t := p.readType(0)
	if p.failed || p.rest != "" || t.depth() > maxTypeDepth {
		return sqlType{name: "VARCHAR"}
	}
	return t
}

func (t sqlType) depth() (deepest int) {
	for _, child := range t.children {
		deepest = max(deepest, child.depth()+1)
	}
	return deepest
}

type typeParser struct {
	rest   string
	failed bool
}

// take consumes and returns what a pattern matches.
func (p *typeParser) take(pattern *regexp.Regexp) string {
	match := pattern.FindString(p.rest)
	p.rest = p.rest[len(match):]
	return match
}

// skip consumes a text, and reports whether it was there.
func (p *typeParser) skip(text string) (found bool) {
	p.rest, found = strings.CutPrefix(p.rest, text)
	return found
}

func (p *typeParser) readType(depth int) sqlType {
	t := sqlType{name: p.take(typeName)}
	switch {
	case t.name == "" || depth > maxTypeDepth:
		p.failed = true
	case t.name == "STRUCT" || t.name == "MAP" || t.name == "UNION":
		t.children = p.readChildren(depth + 1)
	default:
		p.take(parameters)
	}

	for p.take(listSuffix) != "" {
		t = sqlType{name: "LIST", children: []sqlType{t}}
	}
	return t
}

func (p *typeParser) readChildren(depth int) (children []sqlType) {
	for more := p.skip("("); more && !p.failed; more = p.skip(", ") {
		field := p.readFieldName()
		child := p.readType(depth)
		child.field = field
		children = append(children, child)
	}

	closed := p.skip(")")
	p.failed = p.failed || !closed
	return children
}

// readFieldName returns "" for the parts of a map or of a struct without names.
func (p *typeParser) readFieldName() string {
	if strings.HasSuffix(typeName.FindString(p.rest), " WITH TIME ZONE") {
		return ""
	}

	name := strings.TrimSuffix(p.take(fieldName), " ")
	if strings.HasPrefix(name, `"`) {
		return strings.ReplaceAll(name[1:len(name)-1], `""`, `"`)
	}
	return name
}
