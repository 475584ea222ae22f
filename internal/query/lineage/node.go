package lineage

// node is an object of a serialized plan. Its methods give zero values for members that it lacks.
type node map[string]any

func (n node) text(key string) string {
	text, _ := n[key].(string)
	return text
}

func (n node) number(key string) int { return toIndex(n[key]) }

// toIndex returns -1 for the largest numbers, which stand for virtual columns such as rowid.
func toIndex(v any) int {
	const virtual = 1 << 31
	number, _ := v.(float64)
	if number >= virtual {
		return -1
	}
	return int(number)
}

func (n node) child(key string) node {
	child, _ := n[key].(map[string]any)
	return child
}

func (n node) items(key string) []any {
	items, _ := n[key].([]any)
	return items
}

func (n node) list(key string) (nodes []node) {
	for _, item := range n.items(key) {
		child, _ := item.(map[string]any)
		nodes = append(nodes, child)
	}
	return nodes
}

// class returns the class of an expression, or "" for any other object.
func (n node) class() string { return n.text("expression_class") }

func (n node) typeID() string { return n.child("return_type").text("id") }

// constantText returns the value of an expression that is a string constant.
func (n node) constantText() (text string, ok bool) {
	text, ok = n.child("value")["value"].(string)
	return text, ok && n.class() == "BOUND_CONSTANT"
}
