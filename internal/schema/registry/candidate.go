package registry

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/compat"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// maxReasons bounds the reasons that one compatibility check returns.
const maxReasons = 50

// candidate is a compiled schema that a caller has sent.
type candidate struct {
	schema      *schema.Schema
	targets     []int32 // the id of each reference
	fingerprint string
	form        schemastore.Form
}

// compile resolves a definition's references, which the caller must be allowed to read, and compiles it.
func (v *View) compile(ctx context.Context, def schema.Definition) (*candidate, error) {
	if len(def.References) > schema.MaxReferences {
		return nil, Errorf(InvalidSchema, "Invalid schema: it has more than %d references.", schema.MaxReferences)
	}
	if err := v.registry.compiling.Acquire(ctx, 1); err != nil {
		return nil, fmt.Errorf("wait for other schemas to compile: %w", err)
	}
	defer v.registry.compiling.Release(1)
	c := &candidate{}
	def.References = slices.Clone(def.References)
	var referenced []string
	for i := range def.References {
		target, err := v.resolve(&def.References[i])
		if err != nil {
			return nil, err
		}
		c.targets = append(c.targets, target.ID)
		referenced = append(referenced, target.Fingerprint)
	}
	var err error
	c.schema, err = v.registry.store.Compile(ctx, v.state, def, c.targets)
	if errors.Is(err, schema.ErrInvalid) {
		reason := strings.TrimPrefix(err.Error(), schema.ErrInvalid.Error()+": ")
		return nil, Errorf(InvalidSchema, "Invalid schema of type %s: %s", def.Format, reason)
	} else if err != nil {
		return nil, err
	}
	c.fingerprint, err = fingerprint(c.schema, referenced)
	if err == nil {
		c.form, err = formOf(c.schema)
	}
	if err != nil {
		return nil, Errorf(InvalidSchema, "Invalid schema of type %s: %v", def.Format, err)
	}
	return c, nil
}

// resolve returns a reference's target, and replaces Latest with the number.
func (v *View) resolve(ref *schema.Reference) (_ *schemastore.Entry, err error) {
	if !validName(ref.Name) {
		return nil, Errorf(InvalidSchema, "Invalid schema: a reference needs a name of 1 to %d bytes.", maxNameLength)
	}
	ref.Subject, err = ParseSubject(ref.Subject)
	if err != nil {
		return nil, err
	}
	filter := WithDeleted // a schema whose references were deleted after it can still be looked up
	if ref.Version == Latest {
		filter = Live
	}
	version, err := v.Version(ref.Subject, ref.Version, filter)
	if _, missing := errors.AsType[*Error](err); missing {
		return nil, missingReference(*ref)
	} else if err != nil {
		return nil, err
	}
	ref.Version = version.Number
	return v.EntryOf(version), nil
}

func missingReference(ref schema.Reference) error {
	return Errorf(InvalidSchema, "Invalid schema: the reference '%s' needs version %d of subject '%s', "+
		"which does not exist.", ref.Name, ref.Version, ref.Subject)
}

// Lookup returns the version of a subject that has a schema, however it is spelled. It may add a twin.
func (v *View) Lookup(ctx context.Context, req Registration, filter Filter) (Registered, error) {
	if _, err := v.Versions(req.Subject, filter); err != nil {
		return Registered{}, err
	}
	p, err := v.prepare(ctx, req)
	if err != nil {
		return Registered{}, err
	}
	find := func(v *View) (schemastore.Version, error) {
		versions := filter.apply(v.state.Versions(req.Subject))
		version, found, err := v.matchInheriting(ctx, req.Subject, versions, p.candidate, req.Contract)
		if err == nil && !found {
			err = Errorf(SchemaNotFound, "Schema not found.")
		}
		return version, err
	}
	version, err := find(v)
	if err != nil {
		return Registered{}, err
	}
	entry, err := v.entryFor(ctx, version, p.candidate)
	if err != nil {
		return Registered{}, err
	}
	if entry != nil {
		return Registered{version, entry}, v.registry.store.Persist(ctx)
	}

	err = v.registry.update(ctx, v.access, func(v *View, e *edit) error {
		version, err := find(v)
		if err != nil {
			return err
		}
		return p.planTwin(ctx, v, e, version)
	})
	return p.result, err
}

// AllVersions makes Check compare with the versions that a registration is compared with.
const AllVersions int32 = 0

// Check returns why a schema is incompatible, at the subject's level, with one version, the Latest or AllVersions.
// Any schema is compatible with a subject that has no version.
func (v *View) Check(ctx context.Context, req Registration, number int32) ([]string, error) {
	subject := req.Subject
	if err := Authorize(v.access, Read, subject); err != nil {
		return nil, err
	}
	versions := Live.apply(v.state.Versions(subject))
	if number != AllVersions && (number != Latest || len(versions) > 0) {
		version, err := v.find(subject, number, Live)
		if err != nil {
			return nil, err
		}
		versions = []schemastore.Version{version}
	}
	p, err := v.prepare(ctx, req)
	if err != nil {
		return nil, err
	}
	_, known, err := v.matchInheriting(ctx, subject, versions, p.candidate, req.Contract)
	if err != nil {
		return nil, err
	}
	if known && number == AllVersions { // registering it again succeeds
		return nil, nil
	}
	if err := p.checkFlaws(ctx, v); err != nil && !known {
		return nil, err
	}
	return v.incompatibilities(ctx, subject, p.candidate, versions)
}

// incompatibilities compares with the last of the versions or, at a transitive level, with each until one fails.
func (v *View) incompatibilities(
	ctx context.Context, subject string, c *candidate, versions []schemastore.Version,
) ([]string, error) {
	config := v.effectiveConfig(subject)
	direction, transitive := strings.CutSuffix(config.Compatibility, transitiveSuffix)
	if direction == levelNone {
		return nil, nil
	}
	ambiguities, err := v.ambiguities(ctx, subject, c)
	if err != nil || len(ambiguities) > 0 {
		return ambiguities, err
	}

	opt := compat.Options{Lenient: config.Policy == policyLenient}
	for _, version := range slices.Backward(versions) {
		if format := v.EntryOf(version).Format; format != c.schema.Format() {
			return []string{fmt.Sprintf("version %d is of type %s, not %s", version.Number, format, c.schema.Format())},
				nil
		}
		old, err := v.registry.store.Compiled(ctx, v.state, v.EntryOf(version))
		if err != nil {
			return nil, err
		}
		var reasons []string
		check := func(reader, writer *schema.Schema, format string) {
			for _, reason := range compat.Check(reader, writer, opt) {
				reasons = append(reasons, fmt.Sprintf(format, version.Number, reason))
			}
		}
		if direction != levelForward {
			check(c.schema, old, "the new schema cannot read version %d: %s")
		}
		if direction != levelBackward {
			check(old, c.schema, "version %d cannot read the new schema: %s")
		}
		if len(reasons) > 0 || !transitive {
			return reasons[:min(len(reasons), maxReasons)], nil
		}
		if err := ctx.Err(); err != nil {
			return nil, fmt.Errorf("check compatibility: %w", err)
		}
	}
	return nil, nil
}
