// Package charset converts text between the server's UTF-8 and a client's encoding, with PostgreSQL's tables. Each
// encoding keeps ASCII as it is, so a value may be quoted or escaped before or after its conversion.
package charset

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

// Encoding is one of those that Find returns.
type Encoding struct {
	Name    string // as PostgreSQL prints it
	aliases string // in lower case, without punctuation, and separated by spaces
	table   *charmap.Charmap
	// corrections has the bytes that mean something else to PostgreSQL than to the table.
	corrections map[byte]rune
}

// undefined is what a table gives for a byte without a character.
const undefined = utf8.RuneError

var encodings = []Encoding{
	{Name: "UTF8", aliases: "unicode"},
	{Name: "SQL_ASCII", aliases: "sqlascii"},
	{Name: "LATIN1", aliases: "iso88591", table: charmap.ISO8859_1},
	{Name: "LATIN2", aliases: "iso88592", table: charmap.ISO8859_2},
	{Name: "LATIN3", aliases: "iso88593", table: charmap.ISO8859_3},
	{Name: "LATIN4", aliases: "iso88594", table: charmap.ISO8859_4},
	{Name: "LATIN5", aliases: "iso88599", table: charmap.ISO8859_9},
	{Name: "LATIN6", aliases: "iso885910", table: charmap.ISO8859_10},
	{Name: "LATIN7", aliases: "iso885913", table: charmap.ISO8859_13},
	{Name: "LATIN8", aliases: "iso885914", table: charmap.ISO8859_14},
	{Name: "LATIN9", aliases: "iso885915", table: charmap.ISO8859_15},
	{Name: "LATIN10", aliases: "iso885916", table: charmap.ISO8859_16},
	{Name: "ISO_8859_5", aliases: "iso88595", table: charmap.ISO8859_5},
	{Name: "ISO_8859_6", aliases: "iso88596", table: charmap.ISO8859_6},
	{Name: "ISO_8859_7", aliases: "iso88597", table: charmap.ISO8859_7},
	{Name: "ISO_8859_8", aliases: "iso88598", table: charmap.ISO8859_8},
	{Name: "KOI8R", aliases: "koi8", table: charmap.KOI8R},
	{Name: "KOI8U", table: charmap.KOI8U, corrections: map[byte]rune{0xae: '╝', 0xbe: '╬'}},
	{Name: "WIN866", aliases: "windows866 alt", table: charmap.CodePage866},
	{Name: "WIN874", aliases: "windows874", table: charmap.Windows874},
	{Name: "WIN1250", aliases: "windows1250", table: charmap.Windows1250},
	{Name: "WIN1251", aliases: "windows1251 win", table: charmap.Windows1251},
	{Name: "WIN1252", aliases: "windows1252", table: charmap.Windows1252},
	{Name: "WIN1253", aliases: "windows1253", table: charmap.Windows1253},
	{Name: "WIN1254", aliases: "windows1254", table: charmap.Windows1254},
	{Name: "WIN1255", aliases: "windows1255", table: charmap.Windows1255, corrections: map[byte]rune{0xca: undefined}},
	{Name: "WIN1256", aliases: "windows1256", table: charmap.Windows1256},
	{Name: "WIN1257", aliases: "windows1257", table: charmap.Windows1257},
	{Name: "WIN1258", aliases: "windows1258 abc tcvn tcvn5712 vscii", table: charmap.Windows1258},
}

// Names returns the name of each encoding.
func Names() (names []string) {
	for _, e := range encodings {
		names = append(names, e.Name)
	}
	return names
}

// Find returns an encoding, or nil. Like PostgreSQL, it ignores a name's case and punctuation.
func Find(name string) *Encoding {
	plain := strings.Map(func(r rune) rune {
		if ('a' <= r && r <= 'z') || ('0' <= r && r <= '9') {
			return r
		}
		return -1
	}, strings.ToLower(name))

	for i, e := range encodings {
		if strings.EqualFold(e.Name, plain) || (plain != "" && strings.Contains(" "+e.aliases+" ", " "+plain+" ")) {
			return &encodings[i]
		}
	}
	return nil
}

// Converts is false for the encodings whose clients get the server's bytes.
func (e *Encoding) Converts() bool { return e.table != nil }

// Encode appends UTF-8 text in this encoding. dst may end where text begins, since the text never grows.
func (e *Encoding) Encode(dst, text []byte) ([]byte, error) {
	if !e.Converts() {
		return append(dst, text...), nil
	}

	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		b, ok := e.encodeRune(r)
		if !ok {
			return dst, errNoEquivalent(text[:size], "UTF8", e.Name)
		}
		dst = append(dst, b)
		text = text[size:]
	}
	return dst, nil
}

// EncodeMessage converts a text for people, and puts a question mark for each character that the encoding lacks.
func (e *Encoding) EncodeMessage(text string) string {
	if !e.Converts() {
		return text
	}

	var encoded []byte
	for _, r := range text {
		b, ok := e.encodeRune(r)
		if !ok {
			b = '?'
		}
		encoded = append(encoded, b)
	}
	return string(encoded)
}

// Decode appends text of this encoding as UTF-8. It does not check text that needs no conversion.
func (e *Encoding) Decode(dst, text []byte) ([]byte, error) {
	if !e.Converts() {
		return append(dst, text...), nil
	}

	for i, b := range text {
		r := e.decodeByte(b)
		if r == undefined {
			return dst, errNoEquivalent(text[i:i+1], e.Name, "UTF8")
		}
		dst = utf8.AppendRune(dst, r)
	}
	return dst, nil
}

func (e *Encoding) encodeRune(r rune) (_ byte, ok bool) {
	if r < utf8.RuneSelf || e.isControl(r) {
		return byte(r), true
	}
	for b, corrected := range e.corrections {
		if corrected == r && r != undefined {
			return b, true
		}
	}

	b, ok := e.table.EncodeRune(r)
	return b, ok && r != undefined && e.decodeByte(b) == r
}

func (e *Encoding) decodeByte(b byte) rune {
	if corrected, ok := e.corrections[b]; ok {
		return corrected
	}
	if e.isControl(rune(b)) {
		return rune(b)
	}
	return e.table.DecodeByte(b)
}

// isControl reports whether r is one of the upper control characters of ISO 8859, which the tables leave out.
func (e *Encoding) isControl(r rune) bool {
	return 0x80 <= r && r < 0xa0 && strings.HasPrefix(e.aliases, "iso8859")
}

func errNoEquivalent(character []byte, from, to string) error {
	return sqlstate.New(sqlstate.UntranslatableCharacter, "character with byte sequence % #x in encoding %q has no equivalent in encoding %q",
		character, from, to)
}
