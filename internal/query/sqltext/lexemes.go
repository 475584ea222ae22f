package sqltext

import (
	"regexp"
	"slices"
	"strings"
)

// Class is the kind of a Lexeme.
type Class uint8

// The classes. The zero value stands for a position outside the text.
const (
	Word        Class = iota + 1 // a keyword, or a name without quotes
	QuotedName                   // "name"
	String                       // 'text', E'text' or $$text$$
	Number                       // 7, 1.5 or .5e3
	Parameter                    // $1
	Operator                     // a whole operator, such as ->>, <> or ::
	Punctuation                  // any other character, such as ( , . or ;
	Unclosed                     // the rest of the text, after a quote or comment that does not end
)

// Lexeme is a token as PostgreSQL's lexer forms it.
type Lexeme struct {
	Class      Class
	Text       string // as it is written
	Start, End int    // in bytes
}

// Is reports whether the lexeme is one of the keywords or symbols in a list that is in lower case and separated by
// spaces. A string or a quoted name never is.
func (l Lexeme) Is(list string) bool {
	if l.Class != Word && l.Class != Operator && l.Class != Punctuation {
		return false
	}
	return hasWord(list, FoldCase(l.Text))
}

// Name returns the name that a Word or a QuotedName stands for in PostgreSQL, and otherwise "".
func (l Lexeme) Name() string {
	switch l.Class {
	case Word:
		return FoldCase(l.Text)
	case QuotedName:
		return strings.ReplaceAll(l.Text[1:len(l.Text)-1], `""`, `"`)
	}
	return ""
}

// PlainString returns the value of a String, unless it has backslash escapes.
func (l Lexeme) PlainString() (value string, ok bool) {
	if l.Class != String {
		return "", false
	}
	if tag := dollarTag.FindString(l.Text); tag != "" {
		return l.Text[len(tag) : len(l.Text)-len(tag)], true
	}

	hasEscapes := l.Text[0] != '\'' && strings.Contains(l.Text, `\`)
	quoted := strings.TrimLeft(l.Text, "eE")
	return strings.ReplaceAll(quoted[1:len(quoted)-1], "''", "'"), !hasEscapes
}

// FoldCase puts ASCII letters into lower case, as PostgreSQL does with names. The length stays the same.
func FoldCase(text string) string {
	isUpper := func(r rune) bool { return 'A' <= r && r <= 'Z' }
	if !strings.ContainsFunc(text, isUpper) {
		return text
	}

	folded := []byte(text)
	for i, c := range folded {
		if isUpper(rune(c)) {
			folded[i] += 'a' - 'A'
		}
	}
	return string(folded)
}

// Lexemes are those of a text, without its white space and comments.
type Lexemes []Lexeme

// At returns the zero Lexeme for an index outside the list.
func (all Lexemes) At(i int) Lexeme {
	if i < 0 || i >= len(all) {
		return Lexeme{}
	}
	return all[i]
}

// CutPrefix returns the lexemes after one from each of some lists, as Lexeme.Is takes them. If the first lexemes are others,
// it returns all.
func (all Lexemes) CutPrefix(lists ...string) (rest Lexemes, found bool) {
	for i, list := range lists {
		if !all.At(i).Is(list) {
			return all, false
		}
	}
	return all[len(lists):], true
}

// Partners returns for each bracket the index of the matching one, and -1 for all other lexemes.
func (all Lexemes) Partners() []int {
	partners := slices.Repeat([]int{-1}, len(all))
	var open []int
	for i, l := range all {
		switch {
		case l.Is("( [ {"):
			open = append(open, i)
		case l.Is(") ] }") && len(open) > 0:
			opening := open[len(open)-1]
			open = open[:len(open)-1]
			partners[opening] = i
			partners[i] = opening
		}
	}
	return partners
}

var (
	numberLexeme    = regexp.MustCompile(`^(\d[\d_]*(\.[\d_]*)?|\.\d[\d_]*)([eE][-+]?\d+)?`)
	parameterLexeme = regexp.MustCompile(`^\$\d+`)
)

// Lex accepts any text.
func Lex(source string) (all Lexemes) {
	for at := 0; at < len(source); {
		class, length := nextLexeme(source[at:])
		if class != 0 {
			all = append(all, Lexeme{class, source[at : at+length], at, at + length})
		}
		at += length
	}
	return all
}

// nextLexeme returns the class 0 for white space and comments.
func nextLexeme(text string) (Class, int) {
	if number := numberLexeme.FindString(text); number != "" {
		return Number, len(number)
	}
	if parameter := parameterLexeme.FindString(text); parameter != "" {
		return Parameter, len(parameter)
	}

	found, length := next(text, false)
	switch {
	case found != symbol:
		return classOfKind[found], length
	case text[:length] == "::":
		return Operator, length
	case strings.IndexByte(operatorCharacters, text[0]) >= 0:
		return Operator, operatorLength(text)
	}
	return Punctuation, length
}

var classOfKind = [...]Class{word: Word, quotedName: QuotedName, constant: String, unclosed: Unclosed}

const (
	operatorCharacters = "+-*/<>=" + customOperatorCharacters
	// customOperatorCharacters are in none of the SQL standard's operators.
	customOperatorCharacters = "~!@#%^&|`?"
	// maxOperatorLength is PostgreSQL's limit on names.
	maxOperatorLength = 63
)

// operatorLength follows the rules in PostgreSQL's manual, section 4.1.3. An operator ends before a comment. It can end
// with a sign only if it has a custom character, so that a<-1 is a comparison.
func operatorLength(text string) int {
	length := 1
	for length < min(len(text), maxOperatorLength) && strings.IndexByte(operatorCharacters, text[length]) >= 0 {
		if strings.HasPrefix(text[length:], "--") || strings.HasPrefix(text[length:], "/*") {
			break
		}
		length++
	}

	if strings.ContainsAny(text[:length], customOperatorCharacters) {
		return length
	}
	return max(len(strings.TrimRight(text[:length], "+-")), 1)
}
