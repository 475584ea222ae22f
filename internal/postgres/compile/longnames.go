package compile

import (
	"crypto/sha256"
	"fmt"
	"reflect"
	"strings"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"
)

// PostgreSQL's parser cuts a name to 63 bytes. A topic or a field may have a longer one, and a cut name could even be
// that of another. So the parser gets a short stand-in for each long name.
const maxParsedNameBytes = 63

// parseLongNames returns the tree of a valid statement with its names uncut, or nil if none is too long.
func parseLongNames(text string) (*ast.Node, error) {
	scanned, err := oliphant.Scan(text)
	if err != nil {
		return nil, err
	}

	hash := sha256.Sum256([]byte(text)) // No text has its own hash in it.
	shortened := []byte(text)
	longNames := map[string]string{}
	for _, token := range scanned.Tokens {
		if token.Token != ast.Token_IDENT || token.End-token.Start <= maxParsedNameBytes {
			continue
		}
		standIn := fmt.Sprintf("%x %d", hash[:16], len(longNames))
		longNames[standIn] = unquotedName(text[token.Start:token.End])
		copy(shortened[token.Start:], fmt.Sprintf("%-*q", token.End-token.Start, standIn)) // All tokens keep their places.
	}
	if len(longNames) == 0 {
		return nil, nil
	}

	tree, err := oliphant.Parse(string(shortened))
	if err != nil {
		return nil, err
	}
	replaceTexts(reflect.ValueOf(tree), longNames)
	return tree.Stmts[0].Stmt, nil
}

func unquotedName(token string) string {
	if strings.HasPrefix(token, `"`) {
		return strings.ReplaceAll(token[1:len(token)-1], `""`, `"`)
	}
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r - 'A' + 'a'
		}
		return r
	}, token)
}

func replaceTexts(v reflect.Value, replacements map[string]string) {
	switch v.Kind() {
	case reflect.String:
		if replacement, ok := replacements[v.String()]; ok {
			v.SetString(replacement)
		}
	case reflect.Pointer, reflect.Interface:
		replaceTexts(v.Elem(), replacements)
	case reflect.Slice:
		for i := range v.Len() {
			replaceTexts(v.Index(i), replacements)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Field(i); field.CanInterface() {
				replaceTexts(field, replacements)
			}
		}
	}
}
