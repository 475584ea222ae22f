package types

import (
	"bytes"
	"encoding/binary"

	"github.com/jackc/pgx/v5/pgtype"
)

// Conversion appends a text in another encoding.
type Conversion func(dst, text []byte) ([]byte, error)

// ConvertBinary appends a value's binary form with its texts converted. dst may end where value begins, if the
// conversion allows that.
func (t *Type) ConvertBinary(dst, value []byte, convert Conversion) ([]byte, error) {
	switch {
	case t.hasTextAsBinary():
		return convert(dst, value)
	case t.Fields != nil:
		return convertFields(dst, value, t.Fields, convert)
	case t.Element != nil && (t.Element.hasTextAsBinary() || t.Element.Fields != nil):
		return convertElements(dst, bytes.Clone(value), t.Element, convert) // dst may grow over the value.
	}
	return append(dst, value...), nil
}

// hasTextAsBinary includes jsonb, whose first byte is a version that no conversion changes.
func (t *Type) hasTextAsBinary() bool {
	return t.Category == 'S' || t.OID == pgtype.JSONOID || t.OID == pgtype.JSONBOID
}

func convertElements(dst, array []byte, t *Type, convert Conversion) ([]byte, error) {
	elements, err := splitBinaryArray(array)
	if err != nil {
		return dst, err
	}

	const headerBytes = 20 // An empty array's may be shorter.
	dst = append(dst, array[:min(headerBytes, len(array))]...)
	for _, element := range elements {
		dst = binary.BigEndian.AppendUint32(dst, nullLength)
		if element == nil {
			continue
		}

		start := len(dst)
		dst, err = t.ConvertBinary(dst, element, convert)
		if err != nil {
			return dst, err
		}
		binary.BigEndian.PutUint32(dst[start-4:], uint32(len(dst)-start))
	}
	return dst, nil
}
