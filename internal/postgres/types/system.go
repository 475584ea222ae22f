package types

import (
	"bytes"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// These types compare like an OID, and print like the name of its object.
var (
	RegClass     = reference(2205, 2210, "regclass")
	RegType      = reference(2206, 2211, "regtype")
	RegProc      = reference(24, 1008, "regproc")
	RegProcedure = reference(2202, 2207, "regprocedure")
	RegNamespace = reference(4089, 4090, "regnamespace")
	RegRole      = reference(4096, 4097, "regrole")
)

// Only the columns of the system catalogs have these types.
var (
	NodeTree = scalar(194, 0, "pg_node_tree", "pg_node_tree", -1, 'Z', "VARCHAR", &textCodec)
	ACLItem  = scalar(pgtype.ACLItemOID, pgtype.ACLItemArrayOID, "aclitem", "aclitem", 12, 'U', "VARCHAR", &textCodec)
	XID      = scalar(pgtype.XIDOID, pgtype.XIDArrayOID, "xid", "xid", 4, 'U', "UINTEGER", &oidCodec)
)

// standIns has the types that take the place of some others. A result never has a domain as its type. The vectors become
// arrays, so their subscripts begin at 1 instead of 0.
var standIns = map[string]Type{
	"int2vector": int2Vector(),
	"oidvector":  OID.Array(),

	"information_schema.cardinal_number": Int4,
	"information_schema.character_data":  Varchar,
	"information_schema.sql_identifier":  Name,
	"information_schema.yes_or_no":       Varchar,
}

func int2Vector() Type {
	t := Int2.Array()
	t.IsVector = true
	return t
}

// ShownOID returns the OID by which a result describes the type.
func (t Type) ShownOID() uint32 {
	const int2VectorOID = 22
	if t.IsVector {
		return int2VectorOID
	}
	return t.OID
}

// appendTextVector separates the numbers in an array's cell by spaces.
func appendTextVector(dst, cell []byte) []byte {
	numbers := bytes.FieldsFunc(cell, func(r rune) bool { return strings.ContainsRune(`[]",`, r) })
	return append(dst, bytes.Join(numbers, []byte(" "))...)
}

func reference(oid, arrayOID uint32, name string) Type {
	return scalar(oid, arrayOID, name, name, 4, 'N', "UINTEGER", &referenceCodec)
}

// IsReference reports whether the type is regclass or one of its kin. Its cell is the OID, a space and the name.
func (t Type) IsReference() bool { return t.codec == &referenceCodec }

var referenceCodec = codec{
	text: func(dst, cell []byte, _ *time.Location) ([]byte, error) {
		_, name, _ := bytes.Cut(cell, []byte(" "))
		return append(dst, name...), nil
	},
	binary: func(dst, cell []byte) ([]byte, error) {
		oid, _, _ := bytes.Cut(cell, []byte(" "))
		return oidCodec.binary(dst, oid)
	},
}
