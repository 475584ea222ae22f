package sqltext

import "strings"

// Use is what a statement does with a column at one place. Its texts are in lower case.
type Use struct {
	// Function is the function that gets the column as a whole argument, and Unit its first argument if that is another.
	Function, Unit string
	Cast           string // the first word of the type; timestamptz for TIMESTAMP WITH TIME ZONE
	// Operator stands directly before or after the column, as >=, ->> or between do. Operands are on its other side.
	Operator string
	Operands []Operand
	// Qualified means that the name of a table comes before the column's.
	Qualified bool
	// Next is the use of the result, if that is the cast column or one of its values, as with max. It may be nil.
	Next *Use
	// Field is the name after the column and a dot, and OfField the use of that field of a struct. It may be nil.
	Field   string
	OfField *Use
}

// Operand is a string constant, or the token that is nearest to the operator in any other expression.
type Operand struct {
	Text     string
	IsString bool
	Type     string // of a string, as in DATE '2026-01-31' or '2026-01-31'::DATE; may be empty
}

const (
	// keepsValue lists the functions that return a value of their only argument. The words before mere brackets are
	// among them.
	keepsValue = "min max first last any_value select where and or not on when by"
	// maxChain bounds the uses that follow from one, through Next and OfField.
	maxChain = 4
)

var (
	// operators has the longer ones first.
	operators = []string{"->>", "->", "<=", ">=", "<>", "!=", "==", "||", "<", ">", "=", "+", "-", "~"}
	timeTypes = "date timestamp timestamptz datetime"
)

// useOf describes the use of the expression from the token first to the token last.
func (o *outline) useOf(first, last, chain int) Use {
	tokens, in := o.tokens, o.places[first].in
	before, after := tokens.at(first-1), tokens.at(last+1)
	beginsArgument := before.is("( , distinct") || (before.is("from") && in.function == "extract")
	isOnlyArgument := first == in.open+1 && last == in.close-1 && in.outer != nil

	var use Use
	next := func(first, last int) {
		if chain < maxChain {
			use.Next = new(o.useOf(first, last, chain+1))
		}
	}

	switch {
	case after.is(".") && last+2 < len(tokens) && chain < maxChain:
		use.Field = tokens[last+2].text
		use.OfField = new(o.useOf(first, last+2, chain+1))
	case after.is(". [ at collate"):
	case after.is("::"):
		var end int
		use.Cast, end = tokens.typeAt(last + 2)
		next(first, end)
	case after.is("as") && before.is("(") && hasWord("cast try_cast", in.function):
		use.Cast, _ = tokens.typeAt(last + 2)
		next(in.open-1, in.close)
	case isOnlyArgument && (in.function == "" || hasWord(keepsValue, in.function)):
		use.Function = in.function
		next(o.callStart(in), in.close)
	case beginsArgument && after.is(") , order") && in.function != "" && o.places[first].clause == "":
		use.Function = in.function
		if first > in.open+1 {
			use.Unit = tokens[in.open+1].text
		}
	default:
		use.Operator, use.Operands = tokens.operation(first, last)
	}
	return use
}

// callStart returns the index of the function's name before a bracket, or else that of the bracket.
func (o *outline) callStart(b *bracket) int {
	if hasWord("min max first last any_value", b.function) {
		return b.open - 1
	}
	return b.open
}

// typeAt returns the type whose name begins at an index, and the index of its last word.
func (s statement) typeAt(i int) (name string, last int) {
	if s.at(i).is("timestamp") && s.at(i+1).is("with") {
		return "timestamptz", i + 3
	}
	return s.at(i).text, i
}

// operation returns the operator after the tokens from first to last, or else the one before them.
func (s statement) operation(first, last int) (operator string, operands []Operand) {
	i := last + 1
	if s.at(i).is("not") {
		i++
	}
	switch t := s.at(i); {
	case t.is("between"):
		return t.text, s.limitsAt(i + 1)
	case t.is("in"):
		return t.text, []Operand{s.operandAt(i + 2)}
	case t.is("like ilike glob similar"):
		return t.text, nil
	}

	for _, operator := range operators {
		if s.spells(last+1, operator) {
			return operator, []Operand{s.operandAt(last + 1 + len(operator))}
		}
	}
	for _, operator := range operators {
		if at := first - len(operator); s.spells(at, operator) {
			return s.operationBefore(at, operator)
		}
	}
	if s.at(first - 1).is("between") {
		return "between", []Operand{s.operandBefore(first - 2)}
	}
	return "", nil
}

func (s statement) operationBefore(at int, operator string) (string, []Operand) {
	if strings.HasPrefix(operator, "->") { // The column is a path, or the body of a lambda.
		return "", nil
	}
	return operator, []Operand{s.operandBefore(at - 1)}
}

// spells reports whether the tokens from an index on are the characters of an operator.
func (s statement) spells(i int, operator string) bool {
	for n := range len(operator) {
		if t := s.at(i + n); t.kind != symbol || t.text != operator[n:n+1] {
			return false
		}
	}
	return true
}

// limitsAt returns the operands of a BETWEEN. It omits the second after a long first one.
func (s statement) limitsAt(first int) []Operand {
	const maxTokens = 16
	limits := []Operand{s.operandAt(first)}
	for i := first; i < first+maxTokens; i++ {
		if s.at(i).is("and") {
			return append(limits, s.operandAt(i+1))
		}
	}
	return limits
}

// operandAt returns the operand that begins at an index.
func (s statement) operandAt(i int) Operand {
	if name, last := s.typeAt(i); s.at(i).is(timeTypes) && s.at(last+1).kind == constant {
		return Operand{Text: s[last+1].text, IsString: true, Type: name}
	}

	operand := Operand{Text: s.at(i).text, IsString: s.at(i).kind == constant}
	if operand.IsString && s.at(i+1).is("::") {
		operand.Type, _ = s.typeAt(i + 2)
	}
	return operand
}

// operandBefore returns the operand that ends at an index.
func (s statement) operandBefore(i int) Operand {
	switch {
	case s.at(i).kind == constant && s.at(i-1).is(timeTypes):
		return s.operandAt(i - 1)
	case s.at(i - 1).is("::"), s.at(i-1).is("(") && s.at(i).is(")"):
		return s.operandAt(i - 2)
	}
	return s.operandAt(i)
}
