package types

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"
)

// These bound a parameter as text. In the binary form of a numeric, ten bytes can stand for 130,000 digits.
const (
	maxNumericBytes = 2 * MaxExponent
	maxArrayBytes   = 32 << 20
)

// TextOfBinary turns the binary form of a value into a text that the type's input function takes.
func (t Type) TextOfBinary(data []byte) (string, error) { return t.textOfBinary(pgtype.NewMap(), data) }

func (t Type) textOfBinary(codecs *pgtype.Map, data []byte) (string, error) {
	switch {
	case t.Element != nil:
		return t.Element.textOfBinaryArray(codecs, data)
	case t.IsReference():
		return OID.textOfBinary(codecs, data)
	case t.Is(JSONB):
		return strings.TrimPrefix(string(data), "\x01"), nil // the version of the form
	case t.Is(Bytea):
		return `\x` + hex.EncodeToString(data), nil
	case t.Category == 'S' || t.Is(JSON, Char, Unknown):
		return string(data), nil
	}

	known, ok := codecs.TypeForOID(t.OID)
	if !ok || t.Is(Record) {
		return "", fmt.Errorf("send a value of the type %s as text", t.SQLName)
	}
	value, err := known.Codec.DecodeValue(codecs, t.OID, pgtype.BinaryFormatCode, data)
	if err != nil {
		return "", err
	}

	text, err := codecs.Encode(t.OID, pgtype.TextFormatCode, value, nil)
	if len(text) > maxNumericBytes {
		return "", errors.New("the number has too many digits")
	}
	return string(text), err
}

func (t Type) textOfBinaryArray(codecs *pgtype.Map, data []byte) (string, error) {
	elements, err := splitBinaryArray(data)
	if err != nil {
		return "", err
	}

	array := []byte{'{'}
	for i, element := range elements {
		if i > 0 {
			array = append(array, ',')
		}
		if element == nil {
			array = append(array, "NULL"...)
			continue
		}

		text, err := t.textOfBinary(codecs, element)
		if err != nil {
			return "", err
		}
		array = appendElement(array, []byte(text))
		if len(array) > maxArrayBytes {
			return "", fmt.Errorf("the array takes more than %d MiB as text", maxArrayBytes>>20)
		}
	}
	return string(append(array, '}')), nil
}
