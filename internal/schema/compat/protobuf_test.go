package compat

import (
	"testing"

	"github.com/korvet-io/korvet/internal/schema"
)

func TestProtobuf(t *testing.T) {
	m := func(body string) string {
		return "syntax='proto3'; message M {" + body + "} message A {} message B {} enum E {Z=0;}"
	}
	old := func(body string) string { return "syntax='proto2'; message M {" + body + "}" }
	const mismatch = "M.a: the reader's type"
	checkChanges(t, schema.Protobuf, Options{}, []change{
		{"package", m(""), m("") + "package p;", `package: the reader's is "p"`, "package"},
		{"new field", m(""), m("int32 a=1; map<string,A> b=2; optional bool c=3;"), "", ""},
		{"renamed field", m("int32 a=1;"), m("int32 b=1;"), "", ""},
		{"new message", m(""), m("message N {}"), "", "M.N: the reader lacks the writer's message"},
		{"varints", m("int32 a=1; bool b=2; E c=3;"), m("uint64 a=1; int64 b=2; uint32 c=3;"), "", ""},
		{
			"other groups", m("sint32 a=1; string b=2; fixed32 c=3; fixed64 d=4;"),
			m("sint64 a=1; bytes b=2; sfixed32 c=3; sfixed64 d=4;"), "", "",
		},
		{"zigzag", m("int32 a=1;"), m("sint32 a=1;"), mismatch, mismatch},
		{"float", m("float a=1;"), m("double a=1;"), mismatch, mismatch},
		{"kind", m("bytes a=1;"), m("A a=1;"), mismatch, mismatch},
		{"message type", m("A a=1;"), m("B a=1;"), mismatch + " B", mismatch + " A"},
		{"map to list", m("map<string,A> a=1;"), m("repeated A a=1;"), "map<string, A>", mismatch},
		{"renamed map", m("map<int32,A> a=1;"), m("map<int64,A> b=1;"), "", ""},
		{"map value", m("map<string,A> a=1;"), m("map<string,B> a=1;"), "M.a.value", "M.a.value"},
		{"repeated number", m("int32 a=1;"), m("repeated int32 a=1;"), "repeated for the reader", "M.a"},
		{"repeated others", m("string a=1; A b=2;"), m("repeated string a=1; repeated A b=2;"), "", ""},
		{"optional", m("int32 a=1; int32 b=2;"), m("optional int32 a=1; optional int32 b=2;"), "", ""},
		{"new required", old(""), old("required int32 a=1;"), "M.a: the reader requires", "required field 1"},
		{"made required", old("optional int32 a=1;"), old("required int32 a=1;"), "requires field 1", ""},
		{"oneof field", m("oneof o {A a=1;}"), m("oneof o {A a=1; B b=2;}"), "", "M.b: the reader lacks field 2"},
		{"renamed oneof", m("oneof o {A a=1; B b=2;}"), m("oneof p {A a=1; B b=2;}"), "", ""},
		{"one into a new oneof", m("A a=1;"), m("oneof o {A a=1;}"), "", ""},
		{"two into a new oneof", m("A a=1; B b=2;"), m("oneof o {A a=1; B b=2;}"), "M.o: the reader moves", ""},
		{"into an existing oneof", m("oneof o {A a=1;} B b=2;"), m("oneof o {A a=1; B b=2;}"), "existing", ""},
		{"removed oneof", m("oneof o {A a=1; B b=2;}"), m(""), "", ""},
		{"renamed and reduced", m("oneof o {A a=1; B b=2;}"), m("oneof p {A a=1;}"), "M.b: the reader lacks", ""},
		{"recursive", m("M next=1; int32 a=2;"), m("M next=1; string a=2;"), mismatch, mismatch},
	})
}

func TestProtobufComparesImportedMessages(t *testing.T) {
	with := func(fieldType string) *schema.Schema {
		return compile(t, schema.Protobuf, "syntax='proto3'; import 'other'; message M {O o=1;}",
			"syntax='proto3'; message O {"+fieldType+" a=1;}")
	}
	expect(t, "widened", Check(with("int64"), with("int32"), Options{}), "")
	expect(t, "changed", Check(with("string"), with("int32"), Options{}), "M.o.a: the reader's type string")
}

func TestProtobufTypeMayMoveToAnotherPackage(t *testing.T) {
	in := func(pkg, fieldType string) *schema.Schema {
		return compile(t, schema.Protobuf, "syntax='proto3'; import 'other'; message M {"+pkg+".O o=1;}",
			"syntax='proto3'; package "+pkg+"; message O {"+fieldType+" a=1;}")
	}
	expect(t, "moved", Check(in("v2", "int32"), in("v1", "int32"), Options{}), "")
	expect(t, "changed", Check(in("v2", "string"), in("v1", "int32"), Options{}), "M.o.a: the reader's type string")
}
