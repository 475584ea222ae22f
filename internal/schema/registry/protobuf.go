package registry

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/jhump/protoreflect/v2/protoprint"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/korvet-io/korvet/internal/schema"
)

// serializeProtobuf returns a descriptor in which the messages have the indexes that they have in the text. Options
// that nothing declares have no number, so it lacks them.
func serializeProtobuf(s *schema.Schema) (string, error) {
	p := protodesc.ToFileDescriptorProto(s.Protobuf())
	for i, m := range p.MessageType {
		putUncountedLast(s, s.Protobuf().Messages().Get(i), m)
	}
	schema.WalkDescriptor(p, func(m proto.Message) {
		if _, ok := m.(withUninterpreted); ok {
			options := m.ProtoReflect()
			options.Clear(options.Descriptor().Fields().ByName("uninterpreted_option"))
		}
	})
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(p)
	return base64.StdEncoding.EncodeToString(data), err
}

func putUncountedLast(s *schema.Schema, m protoreflect.MessageDescriptor, p *descriptorpb.DescriptorProto) {
	var counted, others []*descriptorpb.DescriptorProto
	for i, nested := range p.NestedType {
		putUncountedLast(s, m.Messages().Get(i), nested)
		if s.Counts(m.Messages().Get(i)) {
			counted = append(counted, nested)
		} else {
			others = append(others, nested)
		}
	}
	p.NestedType = append(counted, others...)
}

// normalizeProtobuf encodes a file without what compilers and printers vary. Messages keep their order, because
// records select them by index.
func normalizeProtobuf(file protoreflect.FileDescriptor) ([]byte, error) {
	p := protodesc.ToFileDescriptorProto(file)
	normalizeFile(p)
	return proto.MarshalOptions{Deterministic: true}.Marshal(p)
}

func normalizeFile(p *descriptorpb.FileDescriptorProto) {
	for _, i := range p.PublicDependency {
		p.Dependency[i] = "public " + p.Dependency[i]
	}
	slices.Sort(p.Dependency)
	p.Name, p.SourceCodeInfo = nil, nil
	p.PublicDependency, p.WeakDependency = nil, nil
	normalizeDescriptor(p.ProtoReflect())
}

// normalizeDescriptor sorts fields and enums, and removes empty options and default JSON names, at every level.
func normalizeDescriptor(m protoreflect.Message) {
	byName := func(a, b *descriptorpb.EnumDescriptorProto) int { return cmp.Compare(a.GetName(), b.GetName()) }
	switch p := m.Interface().(type) {
	case *descriptorpb.FileDescriptorProto:
		slices.SortFunc(p.EnumType, byName)
	case *descriptorpb.DescriptorProto:
		slices.SortFunc(p.EnumType, byName)
		slices.SortFunc(p.Field, func(a, b *descriptorpb.FieldDescriptorProto) int {
			return cmp.Compare(a.GetNumber(), b.GetNumber())
		})
	case *descriptorpb.FieldDescriptorProto:
		if p.GetJsonName() == schema.DefaultJSONName(p.GetName()) {
			p.JsonName = nil
		}
	}
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		switch {
		case field.Message() == nil || field.IsExtension():
		case field.IsList():
			for i := range value.List().Len() {
				normalizeDescriptor(value.List().Get(i).Message())
			}
		case proto.Size(value.Message().Interface()) == 0:
			m.Clear(field)
		}
		return true
	})
}

// printProtobuf returns a .proto file in which the messages have the indexes that they have in the descriptor.
func printProtobuf(s *schema.Schema) (string, error) {
	file := s.Protobuf()
	p := protodesc.ToFileDescriptorProto(file)
	if s.Numbering() != "" {
		schema.WalkDescriptor(p, spellEntry)
	}
	p.SourceCodeInfo = &descriptorpb.SourceCodeInfo{}
	const fileMessages = 4 // the number of FileDescriptorProto.message_type
	for i, m := range p.MessageType {
		locateMembers(p.SourceCodeInfo, []int32{fileMessages, int32(i)}, m)
	}
	imports := new(protoregistry.Files)
	if err := registerImports(imports, file); err != nil {
		return "", fmt.Errorf("print schema: %w", err)
	}
	located, err := protodesc.NewFile(p, imports)
	if err != nil {
		return "", fmt.Errorf("print schema: %w", err)
	}
	return (&protoprint.Printer{Compact: true}).PrintProtoToString(located)
}

// spellEntry makes the printer write a map's entry as a message, which is how Confluent's registry prints it.
func spellEntry(m proto.Message) {
	options, ok := m.(*descriptorpb.MessageOptions)
	if !ok || !options.GetMapEntry() {
		return
	}
	options.MapEntry = nil
	name := &descriptorpb.UninterpretedOption_NamePart{NamePart: new("map_entry"), IsExtension: new(false)}
	options.UninterpretedOption = append(options.UninterpretedOption, &descriptorpb.UninterpretedOption{
		Name:            []*descriptorpb.UninterpretedOption_NamePart{name},
		IdentifierValue: new("true"),
	})
}

func registerImports(files *protoregistry.Files, file protoreflect.FileDescriptor) error {
	for i := range file.Imports().Len() {
		imported := file.Imports().Get(i).FileDescriptor
		if _, err := files.FindFileByPath(imported.Path()); err == nil {
			continue
		}
		if err := cmp.Or(files.RegisterFile(imported), registerImports(files, imported)); err != nil {
			return err
		}
	}
	return nil
}

// locateMembers gives a message's fields and nested messages the lines by which the printer orders them. A map or a
// group declares a nested message where its field stands, so the nested messages before that one must precede it.
func locateMembers(info *descriptorpb.SourceCodeInfo, path []int32, m *descriptorpb.DescriptorProto) {
	const fields, nestedTypes = 2, 3 // their numbers in DescriptorProto
	locate := func(kind int32, index int) []int32 {
		member := append(slices.Clone(path), kind, int32(index))
		span := []int32{int32(len(info.Location)), 0, 1}
		info.Location = append(info.Location, &descriptorpb.SourceCodeInfo_Location{Path: member, Span: span})
		return member
	}
	next := 0
	locateNested := func(end int) {
		for ; next < end; next++ {
			locateMembers(info, locate(nestedTypes, next), m.NestedType[next])
		}
	}
	nested := map[string]int{}
	for i, n := range m.NestedType {
		nested[n.GetName()] = i
	}
	for i, field := range m.Field {
		j, ok := nested[field.GetTypeName()[strings.LastIndexByte(field.GetTypeName(), '.')+1:]]
		group := field.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP
		if ok && (group || m.NestedType[j].GetOptions().GetMapEntry()) {
			locateNested(j + 1)
		}
		locate(fields, i)
	}
	locateNested(len(m.NestedType))
}
