package builtin

import "github.com/korvet-io/korvet/internal/postgres/types"

// arrayLiteral is the input function of arrays. The elements have the form of Loosened.
func (e *Env) arrayLiteral(_ string, element types.Type) (string, error) {
	return "", Unsupported("constants of the type %s[]", element.SQLName)
}
