package registry

import (
	"context"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// Latest stands for a subject's highest version.
const Latest int32 = -1

// Filter selects versions by whether they are softly deleted.
type Filter uint8

// The filters.
const (
	Live Filter = iota
	WithDeleted
	OnlyDeleted
)

func (f Filter) apply(versions []schemastore.Version) []schemastore.Version {
	return slices.DeleteFunc(slices.Clone(versions), func(v schemastore.Version) bool {
		return f != WithDeleted && v.Deleted != (f == OnlyDeleted)
	})
}

// View is the registry at one moment, as one caller may see it. Subjects must come from ParseSubject.
type View struct {
	registry *Registry
	state    *schemastore.State
	access   acl.Access
}

// Subjects returns the sorted readable subjects that start with a prefix. OnlyDeleted selects those without a live
// version.
func (v *View) Subjects(prefix string, filter Filter) []string {
	return slices.DeleteFunc(v.state.Subjects(), func(subject string) bool {
		if !strings.HasPrefix(subject, prefix) || !Allows(v.access, Read, subject) {
			return true
		}
		return filter != WithDeleted && v.isLive(subject) != (filter == Live)
	})
}

func (v *View) isLive(subject string) bool {
	return slices.ContainsFunc(v.state.Versions(subject), func(s schemastore.Version) bool { return !s.Deleted })
}

// Versions returns at least one version of a subject, in ascending order.
func (v *View) Versions(subject string, filter Filter) ([]schemastore.Version, error) {
	if err := Authorize(v.access, Read, subject); err != nil {
		return nil, err
	}
	versions := filter.apply(v.state.Versions(subject))
	if len(versions) == 0 {
		return nil, subjectNotFound(subject)
	}
	return versions, nil
}

// Version returns the version with a number, or the Latest, which is a live one even WithDeleted. A version that a
// readable schema references is readable too, because consumers need it.
func (v *View) Version(subject string, number int32, filter Filter) (schemastore.Version, error) {
	found, err := v.find(subject, number, filter)
	if err == nil && number == Latest && filter == WithDeleted {
		found, err = v.find(subject, Latest, Live)
		if err != nil {
			err = versionNotFound(Latest)
		}
	}
	if err == nil && number != Latest && !Allows(v.access, Read, subject) &&
		referencesReadable(v.access, v.state, func(ref schema.Reference, target int32) bool {
			return target == found.ID && ref.Subject == subject && ref.Version == number
		}) {
		return found, nil
	}
	if denied := Authorize(v.access, Read, subject); denied != nil {
		return schemastore.Version{}, denied
	}
	return found, err
}

// find is Version without authorization.
func (v *View) find(subject string, number int32, filter Filter) (schemastore.Version, error) {
	versions := filter.apply(v.state.Versions(subject))
	if len(versions) == 0 {
		return schemastore.Version{}, subjectNotFound(subject)
	}
	for _, version := range slices.Backward(versions) {
		if number == Latest || version.Number == number {
			return version, nil
		}
	}
	return schemastore.Version{}, versionNotFound(number)
}

// Entry returns the schema with an id, unless it was deleted permanently.
func (v *View) Entry(id schema.ID) (*schemastore.Entry, error) {
	e := v.state.Entry(id)
	if e == nil || v.state.IsPurged(e) {
		return nil, Errorf(SchemaNotFound, "Schema %s not found.", id)
	}
	if AllowsID(v.access, v.state, e.ID) {
		return e, nil
	}
	if uses := v.state.Uses(e.ID); len(uses) > 0 {
		return nil, Authorize(v.access, Read, uses[0].Subject)
	}
	return nil, Errorf(SchemaNotFound, "Schema %s not found.", id) // restored by a recovery, without a subject
}

// EntryOf returns the schema of one of the view's versions.
func (v *View) EntryOf(version schemastore.Version) *schemastore.Entry {
	return v.state.Entry(schema.ID{Number: version.ID})
}

// Schema implements schema.Source. A schema that the caller may not read counts as unknown.
func (v *View) Schema(ctx context.Context, id schema.ID) (*schema.Schema, error) {
	e := v.state.Entry(id)
	if e == nil || v.state.IsPurged(e) || !AllowsID(v.access, v.state, e.ID) {
		return nil, schema.ErrNotFound
	}
	return v.registry.store.Compiled(ctx, v.state, e)
}

// Subject implements schema.Subjects. A subject that the caller may not read has no versions.
func (v *View) Subject(_ context.Context, name string) ([]schema.Version, error) {
	if !Allows(v.access, Read, name) {
		return nil, nil
	}
	return v.state.History(name), nil
}

// Uses returns the versions that have a schema, in the readable subjects.
func (v *View) Uses(id int32, filter Filter) []schemastore.Version {
	return slices.DeleteFunc(filter.apply(v.state.Uses(id)), func(use schemastore.Version) bool {
		return !Allows(v.access, Read, use.Subject)
	})
}

// Referrers returns the ids of the schemas in readable subjects that reference a version.
func (v *View) Referrers(version schemastore.Version) []int32 {
	return slices.DeleteFunc(v.state.Referrers(version), func(id int32) bool { return len(v.Uses(id, Live)) == 0 })
}

// Text returns a schema's text. For Protobuf that is a .proto file or, if serialized is set, a descriptor in base64,
// whichever form was registered.
func (v *View) Text(ctx context.Context, e *schemastore.Entry, serialized bool) (string, error) {
	def, err := v.registry.store.Definition(ctx, e)
	if err != nil || e.Format != schema.Protobuf || schema.IsDescriptor(def.Text) == serialized {
		return def.Text, err
	}
	compiled, err := v.registry.store.Compiled(ctx, v.state, e)
	if err != nil {
		return "", err
	}
	if serialized {
		return serializeProtobuf(compiled)
	}
	return printProtobuf(compiled)
}
