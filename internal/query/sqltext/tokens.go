// Package sqltext reads the input of DuckDB's shell as far as is possible without a grammar: where its statements end,
// which of them are queries, and which names they use.
package sqltext

import (
	"regexp"
	"strings"
)

type kind uint8

const (
	none       kind = iota // white space, a comment, or a position outside the statement
	word                   // a keyword, a number or a name without quotes
	quotedName             // "name"
	constant               // a string
	symbol
	command  // a line for the shell, such as .mode csv
	unclosed // the rest of the input, after a quote or comment that does not end
)

type token struct {
	kind       kind
	text       string // in lower case, without the surrounding quotes
	start, end int    // in bytes
}

// is reports whether the token is one of the keywords or symbols in a list that is separated by spaces.
func (t token) is(list string) bool {
	if t.kind != word && t.kind != symbol {
		return false
	}
	return hasWord(list, t.text)
}

// isName reports whether the token can be a name by itself.
func (t token) isName() bool {
	return t.kind == quotedName || (t.kind == word && !t.is(reservedWords) && !t.is("select"))
}

// hasWord reports whether a list that is separated by spaces has a word.
func hasWord(list, word string) bool {
	for entry := range strings.SplitSeq(list, " ") {
		if entry == word {
			return true
		}
	}
	return false
}

// statement has at least one token, and lacks the semicolon.
type statement []token

func (s statement) at(i int) token {
	if i < 0 || i >= len(s) {
		return token{}
	}
	return s[i]
}

// Script is a list of statements and shell commands.
type Script struct {
	source     string
	statements []statement
	analysis   *analysis
}

// Read accepts any text.
func Read(source string) Script {
	script := Script{source: source, analysis: &analysis{}}
	var current statement
	for at := 0; at < len(source); {
		startsLine := at == 0 || source[at-1] == '\n'
		found, length := next(source[at:], startsLine && current == nil)
		text := source[at : at+length]
		if found != none && text != ";" {
			current = append(current, token{found, strings.ToLower(strings.Trim(text, `"'`)), at, at + length})
		}
		at += length

		ended := text == ";" || found == command || at == len(source)
		if ended && current != nil {
			script.statements = append(script.statements, current)
			current = nil
		}
	}
	return script
}

var (
	shellLine = regexp.MustCompile(`^[.#].*`)
	dollarTag = regexp.MustCompile(`^\$([\pL_][\pL\w]*)?\$`)

	// The first pattern that matches decides.
	patterns = []struct {
		kind kind
		*regexp.Regexp
	}{
		{none, regexp.MustCompile(`^([\s\p{Zs}]+|--[^\r\n]*)`)},
		{constant, regexp.MustCompile(`^(?s)([eE]('([^'\\]|\\.)*')+|('[^']*')+)`)},
		{quotedName, regexp.MustCompile(`^("[^"]*")+`)},
		{unclosed, regexp.MustCompile(`^(?s)([eE]?'|").*`)},
		{word, regexp.MustCompile(`^[\pL\w][\pL\pM\pN_$]*`)},
	}
)

// next returns the kind and length of the token at the start of text.
func next(text string, allowCommand bool) (kind, int) {
	if allowCommand && shellLine.MatchString(text) {
		return command, len(shellLine.FindString(text))
	}
	if strings.HasPrefix(text, "/*") {
		return blockComment(text)
	}

	if tag := dollarTag.FindString(text); tag != "" {
		content, _, closed := strings.Cut(text[len(tag):], tag)
		if !closed {
			return unclosed, len(text)
		}
		return constant, len(content) + 2*len(tag)
	}

	for _, pattern := range patterns {
		if match := pattern.FindString(text); match != "" {
			return pattern.kind, len(match)
		}
	}
	if strings.HasPrefix(text, "::") {
		return symbol, 2
	}
	return symbol, 1
}

// blockComment measures a comment, which may have others inside it.
func blockComment(text string) (kind, int) {
	depth := 0
	for i := 0; i+1 < len(text); i++ {
		switch text[i : i+2] {
		case "/*":
			depth++
			i++
		case "*/":
			depth--
			i++
		}
		if depth == 0 {
			return none, i + 1
		}
	}
	return unclosed, len(text)
}
