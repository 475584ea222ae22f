// Package schemas is a client of the schema registry's REST API that returns compiled schemas.
package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/schema"
)

// Latest selects a subject's newest version.
const Latest = -1

// Registry adds compilation to a client. It is safe for concurrent use.
type Registry struct{ *sr.Client }

var _ schema.Subjects = Registry{}

// Schema implements schema.Source.
func (r Registry) Schema(ctx context.Context, id schema.ID) (*schema.Schema, error) {
	ctx = serialized(ctx)
	var found sr.SubjectSchema
	var err error
	if id.GUID != uuid.Nil {
		found, err = r.SchemaByGUID(ctx, id.GUID.String())
	} else {
		found.Schema, err = r.SchemaByID(ctx, int(id.Number))
	}
	if IsNotFound(err) {
		return nil, schema.ErrNotFound
	} else if err != nil {
		return nil, err
	}
	return r.compile(ctx, found.Schema)
}

// Subject implements schema.Subjects.
func (r Registry) Subject(ctx context.Context, name string) (versions []schema.Version, _ error) {
	all, err := r.Schemas(sr.WithParams(ctx, sr.ShowDeleted), name)
	if IsNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	for _, v := range all {
		versions = append(versions, schema.Version{Number: int32(v.Version), ID: int32(v.ID)})
	}
	slices.SortFunc(versions, func(a, b schema.Version) int { return cmp.Compare(a.Number, b.Number) })
	return versions, nil
}

// Version compiles a version of a subject, and returns its id.
func (r Registry) Version(ctx context.Context, subject string, version int) (*schema.Schema, int32, error) {
	ctx = serialized(ctx)
	found, err := r.SchemaByVersion(ctx, subject, version)
	if err != nil {
		return nil, 0, fmt.Errorf("read subject %s: %w", subject, err)
	}
	s, err := r.compile(ctx, found.Schema)
	return s, int32(found.ID), err
}

// serialized asks for Protobuf descriptors. Printed text can reorder the messages that records select by index.
func serialized(ctx context.Context) context.Context {
	return sr.WithParams(ctx, sr.Format("serialized"))
}

func (r Registry) compile(ctx context.Context, s sr.Schema) (*schema.Schema, error) {
	resolve := func(ctx context.Context, ref schema.Reference) (schema.Definition, error) {
		ctx = sr.WithParams(ctx, sr.Format("serialized"), sr.ShowDeleted)
		found, err := r.SchemaByVersion(ctx, ref.Subject, int(ref.Version))
		return definition(found.Schema), err
	}
	return schema.Compile(ctx, definition(s), resolve)
}

func definition(s sr.Schema) schema.Definition {
	def := schema.Definition{Format: schema.Format(s.Type.String()), Text: s.Schema}
	for _, ref := range s.References {
		def.References = append(def.References,
			schema.Reference{Name: ref.Name, Subject: ref.Subject, Version: int32(ref.Version)})
	}
	return def
}

// IsNotFound reports whether the registry has no such subject, version or schema. The 404 of a server that is no
// registry does not count.
func IsNotFound(err error) bool {
	failure, ok := errors.AsType[*sr.ResponseError](err)
	return ok && failure.ErrorCode/100 == http.StatusNotFound
}
