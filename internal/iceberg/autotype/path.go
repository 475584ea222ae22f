package autotype

import (
	"bytes"
	"strconv"
)

// Step leads from an object to one of its members, or from an array to one of its elements.
type Step struct {
	InArray bool
	Index   int    // of the element
	Name    []byte // of the member
}

// Path leads to a nested value. Its last step comes first, because readers add the steps as they return.
type Path []Step

// AppendTo appends the path as JSONPath writes it after the name of a field, as in .items[2].price.
func (p Path) AppendTo(dst []byte) []byte {
	for i := len(p) - 1; i >= 0; i-- {
		if p[i].InArray {
			dst = append(dst, '[')
			dst = strconv.AppendInt(dst, int64(p[i].Index), 10)
			dst = append(dst, ']')
		} else {
			dst = AppendName(append(dst, '.'), p[i].Name)
		}
	}
	return dst
}

// AppendName appends a member's name to a path. It quotes a name that could be taken for several steps, or for none.
func AppendName(dst, name []byte) []byte {
	if len(name) > 0 && !bytes.ContainsAny(name, `.["`) {
		return append(dst, name...)
	}
	return strconv.AppendQuote(dst, string(name))
}

// Enclose adds a step to the paths of the values that a cell lacks.
func Enclose(remarks []Remark, step Step) {
	for i := range remarks {
		if r := &remarks[i]; r.Problem.IsLoss() {
			r.Path = append(r.Path, step)
		}
	}
}
