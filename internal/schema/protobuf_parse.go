package schema

import (
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// spelling is what the source of a Protobuf file says beyond its compiled descriptor.
type spelling struct {
	// entries has the map entries that the source declares as messages: all those of a descriptor, and those with
	// the option map_entry in a text.
	entries map[protoreflect.FullName]bool
	// oddPackage is the package as written, if that is not a valid name.
	oddPackage string
}

// IsDescriptor reports whether the text of a Protobuf definition is a FileDescriptorProto in base64. Every statement
// of a .proto file has a character that base64 lacks.
func IsDescriptor(text string) bool {
	return !strings.ContainsAny(text, ";{ \t") && !strings.HasPrefix(text, "//")
}

// parseProtobuf parses a text or a descriptor, and rewrites what only Confluent's parser would accept.
func parseProtobuf(path, text string) (parser.Result, spelling, error) {
	parse := parseProtobufText
	if IsDescriptor(text) {
		parse = parseDescriptor
	}
	parsed, oddPackage, err := parse(path, text)
	if err != nil {
		return nil, spelling{}, err
	}
	file := parsed.FileDescriptorProto()
	spelled := spelling{entries: map[protoreflect.FullName]bool{}, oddPackage: oddPackage}
	if file.GetSyntax() == "proto3" {
		WalkDescriptor(file, putZeroFirst)
	}
	for _, m := range file.MessageType {
		spelled.findEntries(protoreflect.FullName(file.GetPackage()), m, IsDescriptor(text))
	}
	if len(spelled.entries) > 0 { // the compiler lets only a descriptor name a map's entry
		parsed = parser.ResultWithoutAST(file)
	}
	return parsed, spelled, nil
}

func parseDescriptor(path, text string) (_ parser.Result, oddPackage string, err error) {
	file := new(descriptorpb.FileDescriptorProto)
	data, err := base64.StdEncoding.DecodeString(text)
	if err == nil {
		err = proto.UnmarshalOptions{RecursionLimit: MaxDepth}.Unmarshal(data, file)
	}
	if err != nil {
		return nil, "", errors.New("neither a .proto file nor a file descriptor in base64")
	}
	file.Name = &path
	file.SourceCodeInfo = nil
	if valid := validPackage(file.GetPackage()); valid != file.GetPackage() {
		oddPackage = file.GetPackage()
		file.Package = &valid
	}
	WalkDescriptor(file, func(m proto.Message) {
		field, ok := m.(*descriptorpb.FieldDescriptorProto)
		if !ok {
			return
		}
		// Generated code omits JSON names, which the compiler would take for empty ones.
		if field.JsonName == nil && field.Extendee == nil {
			field.JsonName = proto.String(DefaultJSONName(field.GetName()))
		}
		if field.TypeName != nil {
			field.TypeName = proto.String(validTypeName(field.GetTypeName()))
		}
	})
	return parser.ResultWithoutAST(file), oddPackage, nil
}

func parseProtobufText(path, text string) (_ parser.Result, oddPackage string, err error) {
	tree, err := parser.Parse(path, strings.NewReader(text), reporter.NewHandler(nil))
	if err != nil {
		text, oddPackage = repairPackages(text)
		tree, err = parser.Parse(path, strings.NewReader(text), reporter.NewHandler(nil))
	}
	if err != nil {
		return nil, "", err
	}
	// This step's checks refuse the option map_entry. The later steps repeat those that matter.
	validate := !strings.Contains(text, "map_entry")
	parsed, err := parser.ResultFromAST(tree, validate, tolerantHandler())
	if !tolerated(err) {
		return nil, "", err
	}
	return parsed, oddPackage, nil
}

var (
	// protobufWord matches a comment, a string, or a name or number.
	protobufWord  = regexp.MustCompile(`//.*|(?s:/\*.*?\*/)|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[\w.-]+`)
	qualifiedName = regexp.MustCompile(`^(\.?[\w][\w-]*\.)([\w-]+\.)*[A-Za-z_]\w*$`)
	floatLiteral  = regexp.MustCompile(`^\d+\.[eE]\d+$`)
)

// repairPackages makes the packages in a text valid. Connect names them after topics, which may have dashes and digits.
func repairPackages(text string) (repaired, oddPackage string) {
	previous := ""
	repaired = protobufWord.ReplaceAllStringFunc(text, func(word string) string {
		if strings.ContainsAny(word[:1], `/"'`) {
			return word
		}
		isPackage := previous == "package" && word != validPackage(word) && strings.Trim(word, "0123456789") != ""
		previous = word
		switch {
		case isPackage:
			oddPackage = word
			return validPackage(word)
		case qualifiedName.MatchString(word) && !floatLiteral.MatchString(word):
			return validTypeName(word)
		}
		return word
	})
	return repaired, oddPackage
}

func validPackage(name string) string {
	parts := strings.Split(strings.ReplaceAll(name, "-", "_"), ".")
	for i, part := range parts {
		if part != "" && part[0] >= '0' && part[0] <= '9' {
			parts[i] = "_" + part
		}
	}
	return strings.Join(parts, ".")
}

func validTypeName(name string) string {
	last := strings.LastIndexByte(name, '.') + 1
	return validPackage(name[:last]) + name[last:]
}

// DefaultJSONName returns the JSON name of a Protobuf field that has no json_name option.
func DefaultJSONName(name string) string {
	words := strings.Split(name, "_")
	for i, word := range words {
		if i > 0 && word != "" {
			words[i] = strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return strings.Join(words, "")
}

// putZeroFirst undoes Confluent's sorting of an enum that has negative values, since proto3 starts with zero.
func putZeroFirst(m proto.Message) {
	enum, ok := m.(*descriptorpb.EnumDescriptorProto)
	if !ok {
		return
	}
	i := slices.IndexFunc(enum.Value, func(v *descriptorpb.EnumValueDescriptorProto) bool { return v.GetNumber() == 0 })
	if i > 0 {
		zero := enum.Value[i]
		enum.Value = slices.Insert(slices.Delete(enum.Value, i, i+1), 0, zero)
	}
}

// findEntries notes the declared map entries within a message, and gives them the names that the compiler expects.
func (s spelling) findEntries(scope protoreflect.FullName, m *descriptorpb.DescriptorProto, isDescriptor bool) {
	scope = scope.Append(protoreflect.Name(m.GetName()))
	declared := map[string]*descriptorpb.DescriptorProto{}
	for _, nested := range m.NestedType {
		s.findEntries(scope, nested, isDescriptor)
		marked := interpretMapEntry(nested)
		generated := isDescriptor && nested.GetOptions().GetMapEntry()
		if marked || generated {
			declared[nested.GetName()] = nested
		}
	}
	for _, field := range m.Field {
		typeName := field.GetTypeName()
		last := strings.LastIndexByte(typeName, '.') + 1
		entry := declared[typeName[last:]]
		fullName := "." + string(scope) + "." + typeName[last:]
		isNested := typeName == fullName || strings.HasSuffix(fullName, "."+typeName)
		if entry == nil || !isNested {
			continue
		}
		entry.Name = proto.String(DefaultJSONName("_"+field.GetName()) + "Entry")
		field.TypeName = proto.String(typeName[:last] + entry.GetName())
	}
	for _, entry := range declared {
		s.entries[scope.Append(protoreflect.Name(entry.GetName()))] = true
	}
}

// interpretMapEntry reports whether a message has the option map_entry, with which Java's serializer spells a map.
func interpretMapEntry(m *descriptorpb.DescriptorProto) bool {
	for i, option := range m.GetOptions().GetUninterpretedOption() {
		if len(option.Name) == 1 && option.Name[0].GetNamePart() == "map_entry" {
			m.Options.MapEntry = proto.Bool(option.GetIdentifierValue() == "true")
			m.Options.UninterpretedOption = slices.Delete(m.Options.UninterpretedOption, i, i+1)
			return m.Options.GetMapEntry()
		}
	}
	return false
}

var metaOption = regexp.MustCompile(`^\.?(confluent\.(?:file|message|field|enum|enum_value)_meta)$`)

// qualifyMetaOptions reports whether a file uses Confluent's options. It starts their names with a dot, because within
// a package such as io.confluent.demo they would be looked for in io.confluent.
func qualifyMetaOptions(file *descriptorpb.FileDescriptorProto) (found bool) {
	WalkDescriptor(file, func(m proto.Message) {
		name, ok := m.(*descriptorpb.UninterpretedOption_NamePart)
		if !ok || !name.GetIsExtension() {
			return
		}
		if match := metaOption.FindStringSubmatch(name.GetNamePart()); match != nil {
			name.NamePart = proto.String("." + match[1])
			found = true
		}
	})
	return found
}

// encodingOptions decide how data is read, so they cannot be ignored like other options that are unknown or invalid.
var encodingOptions = []string{"default", "json_name", "packed", "allow_alias", "features"}

func checkUninterpreted(file *descriptorpb.FileDescriptorProto) (err error) {
	WalkDescriptor(file, func(m proto.Message) {
		option, ok := m.(*descriptorpb.UninterpretedOption)
		if !ok || len(option.Name) == 0 || option.Name[0].GetIsExtension() {
			return
		}
		if name := option.Name[0].GetNamePart(); slices.Contains(encodingOptions, name) {
			err = fmt.Errorf("%s: an option %q is misplaced, repeated or has an invalid value", file.GetName(), name)
		}
	})
	return err
}
