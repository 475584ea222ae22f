package registry

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/korvet-io/korvet/internal/schema"
)

// canonicalProtobuf encodes a file without anything that Confluent's printer or its normalisation changes.
func canonicalProtobuf(file protoreflect.FileDescriptor) ([]byte, error) {
	p, err := withKnownOptions(file)
	if err != nil {
		return nil, err
	}
	normalizeFile(p)
	p.Dependency = slices.DeleteFunc(p.Dependency, func(path string) bool { return path == schema.MetaImport })
	schema.WalkDescriptor(p, func(m proto.Message) {
		switch m := m.(type) {
		case *descriptorpb.FileDescriptorProto:
			sortExtensions(m.Extension)
		case *descriptorpb.DescriptorProto:
			sortMessage(m)
		case *descriptorpb.EnumDescriptorProto:
			sortEnum(m)
		case withUninterpreted:
			sortUninterpreted(m.GetUninterpretedOption())
		}
	})
	return proto.MarshalOptions{Deterministic: true, AllowPartial: true}.Marshal(p)
}

// withKnownOptions returns a file whose custom options are parsed, so that they are encoded in one order.
func withKnownOptions(file protoreflect.FileDescriptor) (*descriptorpb.FileDescriptorProto, error) {
	files := new(protoregistry.Files)
	if err := cmp.Or(registerImports(files, file), files.RegisterFile(file)); err != nil {
		return nil, err
	}
	p := protodesc.ToFileDescriptorProto(file)
	data, err := proto.Marshal(p)
	if err != nil {
		return nil, err
	}
	parsed := new(descriptorpb.FileDescriptorProto)
	options := proto.UnmarshalOptions{Resolver: dynamicpb.NewTypes(files), AllowPartial: true}
	if options.Unmarshal(data, parsed) != nil {
		return p, nil // a descriptor may have any bytes in its options
	}
	return parsed, nil
}

func sortMessage(m *descriptorpb.DescriptorProto) {
	sortExtensions(m.Extension)
	sortOneofs(m)
	slices.SortStableFunc(m.NestedType, func(a, b *descriptorpb.DescriptorProto) int {
		return cmp.Compare(entryName(a), entryName(b))
	})
	slices.Sort(m.ReservedName)
	slices.SortFunc(m.ReservedRange, byStart)
	slices.SortFunc(m.ExtensionRange, byStart)
}

// entryName is empty unless a message is the entry of a map.
func entryName(m *descriptorpb.DescriptorProto) string {
	if m.GetOptions().GetMapEntry() {
		return m.GetName()
	}
	return ""
}

// sortOneofs orders oneofs by their first field, and removes those of proto3's optional fields. The fields are sorted.
func sortOneofs(m *descriptorpb.DescriptorProto) {
	declared := m.OneofDecl
	m.OneofDecl = nil
	places := map[int32]int32{}
	for _, field := range m.Field {
		if field.OneofIndex == nil || field.GetProto3Optional() {
			field.OneofIndex = nil
			continue
		}
		old := field.GetOneofIndex()
		if _, placed := places[old]; !placed {
			places[old] = int32(len(m.OneofDecl))
			m.OneofDecl = append(m.OneofDecl, declared[old])
		}
		field.OneofIndex = proto.Int32(places[old])
	}
}

func sortEnum(enum *descriptorpb.EnumDescriptorProto) {
	slices.SortFunc(enum.Value, func(a, b *descriptorpb.EnumValueDescriptorProto) int {
		return cmp.Compare(a.GetName(), b.GetName())
	})
	slices.Sort(enum.ReservedName)
	slices.SortFunc(enum.ReservedRange, byStart)
}

func sortExtensions(fields []*descriptorpb.FieldDescriptorProto) {
	slices.SortFunc(fields, func(a, b *descriptorpb.FieldDescriptorProto) int {
		return cmp.Compare(a.GetName(), b.GetName())
	})
	for _, field := range fields {
		field.JsonName = nil
	}
}

func byStart[T interface{ GetStart() int32 }](a, b T) int {
	return cmp.Compare(a.GetStart(), b.GetStart())
}

// withUninterpreted is any of the messages that hold options.
type withUninterpreted interface {
	GetUninterpretedOption() []*descriptorpb.UninterpretedOption
}

// optionToken matches the tokens of an option's value, except for the separators that are optional.
var optionToken = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[^\s,;:"']+`)

// sortUninterpreted normalises the options that no file declares.
func sortUninterpreted(options []*descriptorpb.UninterpretedOption) {
	name := func(option *descriptorpb.UninterpretedOption) (text string) {
		for _, part := range option.Name {
			text += "." + part.GetNamePart()
		}
		return text
	}
	slices.SortStableFunc(options, func(a, b *descriptorpb.UninterpretedOption) int {
		return cmp.Compare(name(a), name(b))
	})
	for _, option := range options {
		if option.AggregateValue != nil {
			tokens := optionToken.FindAllString(option.GetAggregateValue(), -1)
			option.AggregateValue = proto.String(strings.Join(tokens, " "))
		}
	}
}
