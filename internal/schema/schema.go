// Package schema compiles Avro, Protobuf and JSON schemas, and parses the wire format in which a record names its
// schema. It does no I/O: references come from a Resolver, never from the network or the disk.
package schema

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Format is a schema language. Its values are those of the REST API's schemaType.
type Format string

// The supported formats.
const (
	Avro     Format = "AVRO"
	Protobuf Format = "PROTOBUF"
	JSON     Format = "JSON"
)

// ParseFormat accepts a format's name in any case. An empty name means Avro, as in the REST API.
func ParseFormat(name string) (Format, error) {
	switch format := Format(strings.ToUpper(name)); format {
	case "":
		return Avro, nil
	case Avro, Protobuf, JSON:
		return format, nil
	}
	return "", fmt.Errorf("unknown schema type %q: use AVRO, PROTOBUF or JSON", name)
}

// Reference points to a registered schema that another one uses.
type Reference struct {
	// Name is the full name of an Avro type, the path of a Protobuf import, or the target of a JSON Schema $ref.
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// Definition is the source of a schema.
type Definition struct {
	Format Format `json:"schemaType"`
	// Text is JSON for Avro and JSON Schema. For Protobuf it is a .proto file or a FileDescriptorProto in base64.
	Text       string      `json:"schema"`
	References []Reference `json:"references,omitempty"`
}

// Schema is a compiled definition. It is safe for concurrent use, and callers must not modify what it returns.
type Schema struct {
	definition   Definition
	dependencies []dependency
	size         int
	avro         *AvroType
	protobuf     *protobufFile
	json         *jsonDocuments
	plans        sync.Map
}

// Plan returns what build returned for the first call with the same key. It lets a decoder keep what it derives from
// the schema for as long as the schema is cached. Concurrent first calls may each run build.
func (s *Schema) Plan(key any, build func() any) any {
	plan, ok := s.plans.Load(key)
	if !ok {
		plan, _ = s.plans.LoadOrStore(key, build())
	}
	return plan
}

// Format returns the schema's language.
func (s *Schema) Format() Format { return s.definition.Format }

// Definition returns what the schema was compiled from.
func (s *Schema) Definition() Definition { return s.definition }

// ReferencedTexts returns the texts of all that a schema references, each after those that it references itself.
func (s *Schema) ReferencedTexts() []string {
	var texts []string
	for _, d := range s.dependencies {
		texts = append(texts, d.text)
	}
	return texts
}

// Flaw returns why a schema must not be added to a registry, although it compiles so that one which is already there
// keeps working. An imported schema may have invalid names and patterns.
func (s *Schema) Flaw(imported bool) error {
	switch {
	case s.Format() == Avro:
		return avroFlaw(s.definition.Text, imported)
	case s.Format() == JSON && !imported:
		return s.json.flaw
	}
	return nil
}

// Size returns the bytes of text that were compiled, including all references.
func (s *Schema) Size() int { return s.size }

// Avro returns the root type of an Avro schema, and nil for another format.
func (s *Schema) Avro() *AvroType { return s.avro }

// Protobuf returns the file of a Protobuf schema, and nil for another format.
func (s *Schema) Protobuf() protoreflect.FileDescriptor {
	if s.protobuf == nil {
		return nil
	}
	return s.protobuf.descriptor
}

// OddPackage returns a Protobuf schema's package as it was written if that is not a valid name, such as one with a
// dash. The compiled file has underscores instead.
func (s *Schema) OddPackage() string { return s.protobuf.oddPackage }

// JSON returns the root of a JSON schema, whose Validate method checks a value, and nil for another format.
func (s *Schema) JSON() *jsonschema.Schema {
	if s.json == nil {
		return nil
	}
	return s.json.root
}

// ErrNotFound means that the registry certainly has no schema with an id.
var ErrNotFound = errors.New("schema not found")

// Source finds the schemas that records name. It is safe for concurrent use.
type Source interface {
	// Schema returns the schema with an id, which never changes. An error that wraps ErrNotFound is final for the
	// record. Any other error means that the caller should try again later.
	Schema(ctx context.Context, id ID) (*Schema, error)
}
