package schema

import (
	"strings"

	// These register the files below google/type, which clients import without a reference.
	_ "google.golang.org/genproto/googleapis/type/calendarperiod"
	_ "google.golang.org/genproto/googleapis/type/color"
	_ "google.golang.org/genproto/googleapis/type/date"
	_ "google.golang.org/genproto/googleapis/type/datetime"
	_ "google.golang.org/genproto/googleapis/type/dayofweek"
	_ "google.golang.org/genproto/googleapis/type/decimal"
	_ "google.golang.org/genproto/googleapis/type/expr"
	_ "google.golang.org/genproto/googleapis/type/fraction"
	_ "google.golang.org/genproto/googleapis/type/interval"
	_ "google.golang.org/genproto/googleapis/type/latlng"
	_ "google.golang.org/genproto/googleapis/type/localized_text"
	_ "google.golang.org/genproto/googleapis/type/money"
	_ "google.golang.org/genproto/googleapis/type/month"
	_ "google.golang.org/genproto/googleapis/type/phone_number"
	_ "google.golang.org/genproto/googleapis/type/postaladdress"
	_ "google.golang.org/genproto/googleapis/type/quaternion"
	_ "google.golang.org/genproto/googleapis/type/timeofday"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// MetaImport declares Confluent's options, such as confluent.field_meta. A schema may use them without importing it.
const MetaImport = "confluent/meta.proto"

// confluentFiles declares the types that Confluent's clients import without a reference.
var confluentFiles = map[string]string{
	MetaImport: `syntax = "proto3"; package confluent; import "google/protobuf/descriptor.proto";
		message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3;
			repeated Rule rules = 4; }
		message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
		extend google.protobuf.FileOptions { Meta file_meta = 1088; }
		extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
		extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
		extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
		extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`,
	"confluent/type/decimal.proto": `syntax = "proto3"; package confluent.type;
		message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }`,
	"confluent/types/decimal.proto": `syntax = "proto3"; import public "confluent/type/decimal.proto";`,
	"confluent/type/variant.proto": `syntax = "proto3"; package confluent.type;
		message Variant { bytes metadata = 1; bytes value = 2; }`,
}

// IsBuiltIn reports whether a Protobuf import needs no reference. It takes precedence over one with the same name.
func IsBuiltIn(path string) bool {
	_, linked := linkedProtobuf(path)
	return linked || confluentFiles[path] != ""
}

// linkedProtobuf finds one of Google's common files in the binary.
func linkedProtobuf(path string) (protoreflect.FileDescriptor, bool) {
	if !strings.HasPrefix(path, "google/protobuf/") && !strings.HasPrefix(path, "google/type/") {
		return nil, false
	}
	file, err := protoregistry.GlobalFiles.FindFileByPath(path)
	return file, err == nil
}

// FieldParams returns the params of a field's option confluent.field_meta, such as a decimal's precision and scale.
func FieldParams(field protoreflect.FieldDescriptor) map[string]string {
	const fieldMeta, metaParams, entryKey, entryValue = 1088, 2, 1, 2
	params := map[string]string{}
	for _, meta := range bytesFields(field.Options().ProtoReflect().GetUnknown(), fieldMeta) {
		for _, entry := range bytesFields(meta, metaParams) {
			keys, values := bytesFields(entry, entryKey), bytesFields(entry, entryValue)
			if len(keys) == 1 && len(values) == 1 {
				params[string(keys[0])] = string(values[0])
			}
		}
	}
	return params
}

// bytesFields returns the length-delimited values that a field has in an encoded message.
func bytesFields(message []byte, field protowire.Number) [][]byte {
	var values [][]byte
	for len(message) > 0 {
		number, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			break
		}
		if number == field && kind == protowire.BytesType {
			_, _, tagSize := protowire.ConsumeTag(message)
			value, _ := protowire.ConsumeBytes(message[tagSize:])
			values = append(values, value)
		}
		message = message[size:]
	}
	return values
}
