package compat

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// protobufChecker pairs messages by name and fields by number.
type protobufChecker struct {
	*memo[[2]protoreflect.MessageDescriptor]
}

func checkProtobuf(b *budget, reader, writer protoreflect.FileDescriptor) *fault {
	if reader.Package() != writer.Package() {
		return refuse("the reader's is %q and the writer's is %q", reader.Package(), writer.Package()).at("package")
	}
	c := protobufChecker{newMemo[[2]protoreflect.MessageDescriptor](b)}
	return c.checkDeclared(reader.Messages(), writer.Messages())
}

// checkDeclared compares all messages that the writer declares, since a record may be of any of them.
func (c protobufChecker) checkDeclared(readers, writers protoreflect.MessageDescriptors) *fault {
	var found faults
	for i := range writers.Len() {
		w := writers.Get(i)
		if w.IsMapEntry() {
			continue
		}
		step := "." + string(w.Name())
		if r := readers.ByName(w.Name()); r == nil || r.IsMapEntry() {
			found.add(refuse("the reader lacks the writer's message").at(step))
		} else {
			found.add(c.checkMessage(r, w).at(step))
			found.add(c.checkDeclared(r.Messages(), w.Messages()).at(step))
		}
	}
	return found.join()
}

func (c protobufChecker) checkMessage(r, w protoreflect.MessageDescriptor) *fault {
	return c.once([2]protoreflect.MessageDescriptor{r, w}, func() *fault {
		if !c.spend(r.Fields().Len() + w.Fields().Len()) {
			return nil
		}
		var found faults
		for i := range w.Fields().Len() {
			field := w.Fields().Get(i)
			found.add(c.checkField(r, field).at("." + string(field.Name())))
		}
		for i := range r.Fields().Len() {
			field := r.Fields().Get(i)
			if isRequired(field) && !isRequired(w.Fields().ByNumber(field.Number())) {
				found.add(refuse("the reader requires field %s and the writer does not", field.Number()).
					at("." + string(field.Name())))
			}
		}
		for i := range r.Oneofs().Len() {
			if oneof := r.Oneofs().Get(i); !oneof.IsSynthetic() {
				found.add(checkOneof(oneof, w).at("." + string(oneof.Name())))
			}
		}
		return found.join()
	})
}

func (c protobufChecker) checkField(reader protoreflect.MessageDescriptor, w protoreflect.FieldDescriptor) *fault {
	r := reader.Fields().ByNumber(w.Number())
	if oneof := oneofName(w); oneof != "" && r == nil && keepsOneof(reader, w.ContainingOneof()) {
		return refuse("the reader lacks field %s of the writer's oneof %s", w.Number(), oneof)
	}
	if r == nil {
		if isRequired(w) {
			return refuse("the reader lacks the writer's required field %s", w.Number())
		}
		return nil
	}
	return c.checkType(r, w)
}

// keepsOneof reports whether a reader still has a writer's oneof, perhaps under another name.
func keepsOneof(reader protoreflect.MessageDescriptor, w protoreflect.OneofDescriptor) bool {
	if reader.Oneofs().ByName(w.Name()) != nil {
		return true
	}
	for i := range w.Fields().Len() {
		if r := reader.Fields().ByNumber(w.Fields().Get(i).Number()); r != nil && oneofName(r) != "" {
			return true
		}
	}
	return false
}

// localName returns a message's name without its package, from which it may move.
func localName(m protoreflect.MessageDescriptor) string {
	return strings.TrimPrefix(string(m.FullName()), string(m.ParentFile().Package())+".")
}

func (c protobufChecker) checkType(r, w protoreflect.FieldDescriptor) *fault {
	switch {
	case r.IsMap() && w.IsMap():
		var found faults
		found.add(c.checkType(r.MapKey(), w.MapKey()).at(".key"))
		found.add(c.checkType(r.MapValue(), w.MapValue()).at(".value"))
		return found.join()
	case r.IsMap() != w.IsMap(), encoding(r.Kind()) != encoding(w.Kind()),
		r.Message() != nil && localName(r.Message()) != localName(w.Message()):
		return refuse("the reader's type %s cannot read the writer's type %s", protobufType(r), protobufType(w))
	case r.Message() != nil:
		return c.checkMessage(r.Message(), w.Message()) // it may come from another version of a reference
	case r.IsList() != w.IsList() && encoding(r.Kind()) != protoreflect.BytesKind:
		// Repeated numbers can be packed, which a single field cannot read.
		return refuse("the field is %s for the reader and %s for the writer", r.Cardinality(), w.Cardinality())
	}
	return nil
}

// checkOneof refuses a oneof whose fields the writer can set together, since the reader would keep only the last.
func checkOneof(r protoreflect.OneofDescriptor, writer protoreflect.MessageDescriptor) *fault {
	var first protoreflect.FieldDescriptor
	existing := writer.Oneofs().ByName(r.Name()) != nil
	for i := range r.Fields().Len() {
		switch w := writer.Fields().ByNumber(r.Fields().Get(i).Number()); {
		case w == nil:
		case existing && oneofName(w) != r.Name():
			return refuse("the reader moves the writer's field %s into an existing oneof", w.Name())
		case first == nil:
			first = w
		case oneofName(w) == "" || oneofName(w) != oneofName(first):
			return refuse("the reader moves the writer's fields %s and %s into one oneof", first.Name(), w.Name())
		}
	}
	return nil
}

// encoding returns one kind for all kinds that read each other's values.
func encoding(kind protoreflect.Kind) protoreflect.Kind {
	switch kind {
	case protoreflect.Int32Kind, protoreflect.Uint32Kind, protoreflect.Uint64Kind, protoreflect.BoolKind,
		protoreflect.EnumKind:
		return protoreflect.Int64Kind
	case protoreflect.Sint32Kind:
		return protoreflect.Sint64Kind
	case protoreflect.StringKind:
		return protoreflect.BytesKind
	case protoreflect.Sfixed32Kind:
		return protoreflect.Fixed32Kind
	case protoreflect.Sfixed64Kind:
		return protoreflect.Fixed64Kind
	}
	return kind
}

func isRequired(field protoreflect.FieldDescriptor) bool {
	return field != nil && field.Cardinality() == protoreflect.Required
}

// oneofName is empty for a field outside a oneof, which includes proto3's optional fields.
func oneofName(field protoreflect.FieldDescriptor) protoreflect.Name {
	if oneof := field.ContainingOneof(); oneof != nil && !oneof.IsSynthetic() {
		return oneof.Name()
	}
	return ""
}

func protobufType(field protoreflect.FieldDescriptor) string {
	switch {
	case field.IsMap():
		return fmt.Sprintf("map<%s, %s>", protobufType(field.MapKey()), protobufType(field.MapValue()))
	case field.Kind() == protoreflect.GroupKind:
		return "group " + string(field.Message().FullName())
	case field.Message() != nil:
		return string(field.Message().FullName())
	case field.Enum() != nil:
		return string(field.Enum().FullName())
	}
	return field.Kind().String()
}
