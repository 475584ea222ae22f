package schema

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

// protobufPath is the path of the compiled file. Java's client uses the same, so no import has it.
const protobufPath = "default"

// protobufFile is a compiled file, and what its spelling says beyond the descriptor.
type protobufFile struct {
	descriptor protoreflect.FileDescriptor
	spelling
}

func compileProtobuf(ctx context.Context, text string, dependencies []dependency) (*protobufFile, error) {
	l := protobufLinker{texts: map[string]string{}, linked: map[string]linker.File{}, symbols: new(linker.Symbols)}
	for _, d := range dependencies {
		l.texts[d.name] = d.text
	}
	l.texts[protobufPath] = text
	linked, err := l.file(ctx, protobufPath)
	if err != nil {
		return nil, errors.New(strings.TrimPrefix(strings.TrimPrefix(err.Error(), protobufPath+":"), " "))
	}
	descriptor, err := rebuildProtobuf(linked, new(protoregistry.Files))
	if err != nil {
		return nil, err
	}
	return &protobufFile{descriptor, l.root}, nil
}

// protobufLinker runs the compiler's steps itself, because Confluent's parser accepts more than protoc does.
type protobufLinker struct {
	texts   map[string]string
	linked  map[string]linker.File // nil while the file's imports are being linked
	symbols *linker.Symbols
	root    spelling
	ownMeta bool // a file that is not built in has the package confluent, and may declare its options
}

func (l *protobufLinker) file(ctx context.Context, path string) (linker.File, error) {
	if file, seen := l.linked[path]; seen {
		if file == nil {
			return nil, fmt.Errorf("the imports of %q form a cycle", path)
		}
		return file, nil
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	l.linked[path] = nil
	file, err := l.load(ctx, path)
	l.linked[path] = file
	return file, err
}

func (l *protobufLinker) load(ctx context.Context, path string) (linker.File, error) {
	if text, ok := confluentFiles[path]; ok {
		return l.link(ctx, path, text)
	}
	if file, ok := linkedProtobuf(path); ok {
		return linker.NewFileRecursive(file)
	}
	if text, ok := l.texts[path]; ok {
		return l.link(ctx, path, text)
	}
	standard, err := protocompile.WithStandardImports(protocompile.CompositeResolver{}).FindFileByPath(path)
	if err != nil {
		return nil, fmt.Errorf("import %q is not among the schema's references", path)
	}
	return linker.NewFileRecursive(standard.Desc)
}

func (l *protobufLinker) link(ctx context.Context, path, text string) (linker.File, error) {
	parsed, spelled, err := parseProtobuf(path, text)
	if err != nil {
		return nil, err
	}
	if path == protobufPath {
		l.root = spelled
	}
	imports, err := l.imports(ctx, parsed.FileDescriptorProto())
	if err != nil {
		return nil, err
	}
	handler := tolerantHandler()
	file, err := linker.Link(parsed, imports, l.symbols, handler)
	if !tolerated(err) {
		return nil, err
	}
	if _, err := options.InterpretOptionsLenient(file); err != nil {
		return nil, err
	}
	if err := checkUninterpreted(file.FileDescriptorProto()); err != nil {
		return nil, err
	}
	if err := file.ValidateOptions(handler, l.symbols); !tolerated(err) {
		return nil, err
	}
	return file, nil
}

// imports links what a file imports. It adds MetaImport to a file that uses Confluent's options without it.
func (l *protobufLinker) imports(ctx context.Context, p *descriptorpb.FileDescriptorProto) (linker.Files, error) {
	var files linker.Files
	for _, path := range p.Dependency {
		file, err := l.file(ctx, path)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	if p.GetPackage() == "confluent" && p.GetName() != MetaImport {
		l.ownMeta = true
	}
	if l.ownMeta {
		return files, nil
	}
	usesMeta := qualifyMetaOptions(p)
	if !usesMeta || slices.Contains(p.Dependency, MetaImport) {
		return files, nil
	}
	p.Dependency = append(p.Dependency, MetaImport)
	meta, err := l.file(ctx, MetaImport)
	return append(files, meta), err
}

// toleratedErrors are parts of the compiler's messages for what Confluent accepts. The compiler has no error types.
var toleratedErrors = []string{
	"unknown extension ", "invalid extension: ", // the option stays uninterpreted
	" JSON name ",
	"proto3 requires that first value of enum", // see putZeroFirst
}

func tolerantHandler() *reporter.Handler {
	return reporter.NewHandler(reporter.NewReporter(func(err reporter.ErrorWithPos) error {
		message := err.Unwrap().Error()
		if slices.ContainsFunc(toleratedErrors, func(part string) bool { return strings.Contains(message, part) }) {
			return nil
		}
		return err
	}, nil))
}

// tolerated reports whether a step that used tolerantHandler has a result.
func tolerated(err error) bool { return err == nil || errors.Is(err, reporter.ErrInvalidSource) }

// WalkDescriptor calls visit for a descriptor proto, and then for each message within it. The values of custom options
// are left out.
func WalkDescriptor(m proto.Message, visit func(proto.Message)) {
	visit(m)
	m.ProtoReflect().Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		switch {
		case field.Message() == nil || field.IsExtension():
		case field.IsList():
			for i := range value.List().Len() {
				WalkDescriptor(value.List().Get(i).Message().Interface(), visit)
			}
		default:
			WalkDescriptor(value.Message().Interface(), visit)
		}
		return true
	})
}

// rebuildProtobuf returns a file as the official module's descriptor. That validates files that came as descriptors,
// looks fields up in constant time, and has custom options as unknown fields whatever form the text had.
func rebuildProtobuf(file protoreflect.FileDescriptor, built *protoregistry.Files) (protoreflect.FileDescriptor, error) {
	if done, err := built.FindFileByPath(file.Path()); err == nil {
		return done, nil
	}
	if linked, ok := linkedProtobuf(file.Path()); ok {
		file = linked
	}
	for i := range file.Imports().Len() {
		if _, err := rebuildProtobuf(file.Imports().Get(i).FileDescriptor, built); err != nil {
			return nil, err
		}
	}
	if _, ok := linkedProtobuf(file.Path()); !ok {
		data, err := proto.MarshalOptions{Deterministic: true}.Marshal(protodesc.ToFileDescriptorProto(file))
		if err != nil {
			return nil, err
		}
		plain := new(descriptorpb.FileDescriptorProto)
		if err := (proto.UnmarshalOptions{Resolver: new(protoregistry.Types)}).Unmarshal(data, plain); err != nil {
			return nil, err
		}
		file, err = protodesc.NewFile(plain, built)
		if err != nil {
			return nil, err
		}
	}
	return file, built.RegisterFile(file)
}
