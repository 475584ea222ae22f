// Package jsonscan finds the parts of JSON text without building values. It makes one pass and does not allocate.
package jsonscan

import "bytes"

// maxDepth bounds nesting, and with it the parser's stack. A deeper value is treated as invalid JSON.
const maxDepth = 1000

// Value returns the only JSON value in text, without the space around it, or nil if text is invalid.
func Value(text []byte) []byte {
	at := SkipSpace(text, 0)
	if end := skipValue(text, at, 0); end >= 0 && SkipSpace(text, end) == len(text) {
		return text[at:end]
	}
	return nil
}

// First returns the JSON value with which text begins, or nil if that is invalid or incomplete.
func First(text []byte) []byte {
	if end := skipValue(text, 0, 0); end >= 0 {
		return text[:end]
	}
	return nil
}

// AppendCompact appends a valid value without the white space between its tokens.
func AppendCompact(out, raw []byte) []byte {
	if !hasSpace(raw) {
		return append(out, raw...)
	}

	copied := 0
	for at := 0; at < len(raw); {
		switch c := raw[at]; {
		case c == '"':
			at, _ = String(raw, at)
		case c <= ' ':
			out = append(out, raw[copied:at]...)
			at++
			copied = at
		default:
			at++
		}
	}
	return append(out, raw[copied:]...)
}

func hasSpace(text []byte) bool {
	for _, space := range []byte(" \n\t\r") {
		if bytes.IndexByte(text, space) >= 0 {
			return true
		}
	}
	return false
}

// Elements calls f for each element of a valid JSON value, and reports whether that is an array.
func Elements(raw []byte, f func(raw []byte)) bool {
	return raw[0] == '[' && skipElements(raw, 0, 0, f) >= 0
}

// Find returns the value at a path of member names joined by dots, or nil. The names may contain dots themselves.
func Find(raw []byte, path string) (found []byte) {
	Members(raw, func(name, value []byte) {
		switch n := len(name); {
		case n > len(path) || path[:n] != string(name):
		case n == len(path):
			found = value
		case path[n] == '.':
			if inner := Find(value, path[n+1:]); inner != nil {
				found = inner
			}
		}
	})
	return found
}

// IsNull reports whether a valid value is null or missing.
func IsNull(raw []byte) bool { return len(raw) == 0 || raw[0] == 'n' }

// IsNumber reports whether a valid value is a number other than NaN and the infinities.
func IsNumber(raw []byte) bool { return isDigit(raw[len(raw)-1]) }

// TrimBOM removes a UTF-8 byte order mark.
func TrimBOM(text []byte) []byte { return bytes.TrimPrefix(text, []byte("\ufeff")) }

// skipValue returns the position after the JSON value (RFC 8259) that begins at b[at], or -1 if it is invalid. It reads
// nothing beyond the value, except the byte that ends a number. It also accepts NaN, Infinity and -Infinity, which
// Python writes.
func skipValue(b []byte, at, depth int) int {
	if at >= len(b) || depth > maxDepth {
		return -1
	}
	switch b[at] {
	case '"':
		return ifValid(String(b, at))
	case '{':
		return skipMembers(b, at, depth)
	case '[':
		return skipElements(b, at, depth, nil)
	case 't':
		return skipWord(b, at, "true")
	case 'f':
		return skipWord(b, at, "false")
	case 'n':
		return skipWord(b, at, "null")
	case 'N':
		return skipWord(b, at, "NaN")
	case 'I':
		return skipWord(b, at, "Infinity")
	}
	if end, form := Number(b, at); form.Valid() {
		return end
	}
	return skipWord(b, at, "-Infinity")
}

// skipMembers skips an object.
func skipMembers(b []byte, at, depth int) int {
	at = SkipSpace(b, at+1)
	if at < len(b) && b[at] == '}' {
		return at + 1
	}
	for {
		_, _, next := skipName(b, at)
		if next < 0 {
			return -1
		}
		end := skipValue(b, SkipSpace(b, next), depth+1)
		if end < 0 {
			return -1
		}
		at = SkipSpace(b, end)
		if at >= len(b) {
			return -1
		}
		if b[at] == '}' {
			return at + 1
		}
		if b[at] != ',' {
			return -1
		}
		at = SkipSpace(b, at+1)
	}
}

func skipElements(b []byte, at, depth int, f func(raw []byte)) int {
	at = SkipSpace(b, at+1)
	if at < len(b) && b[at] == ']' {
		return at + 1
	}
	for {
		end := skipValue(b, at, depth+1)
		if end < 0 {
			return -1
		}
		if f != nil {
			f(b[at:end])
		}
		at = SkipSpace(b, end)
		if at >= len(b) {
			return -1
		}
		if b[at] == ']' {
			return at + 1
		}
		if b[at] != ',' {
			return -1
		}
		at = SkipSpace(b, at+1)
	}
}

func skipWord(b []byte, at int, word string) int {
	if end := at + len(word); end <= len(b) && string(b[at:end]) == word {
		return end
	}
	return -1
}

// ifValid returns the end of a token, or -1 if it is invalid.
func ifValid(end int, form Form) int {
	if !form.Valid() {
		return -1
	}
	return end
}
