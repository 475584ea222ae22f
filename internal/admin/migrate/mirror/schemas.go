package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"
)

// schemaFollower imports the source registry's schemas under their ids and versions, because records name them by id.
// Softly deleted versions are imported and then deleted, since old records may still use them.
type schemaFollower struct {
	*Move
	from, to *sr.Client
	imported map[sr.SubjectVersion]bool // the target has it under the source's id
	deleted  map[sr.SubjectVersion]bool
	levels   map[string]sr.CompatibilityLevel // as last copied; "" is the global one
}

func newSchemaFollower(m *Move) *schemaFollower {
	return &schemaFollower{
		Move: m, from: m.o.FromRegistry, to: m.o.ToRegistry, imported: map[sr.SubjectVersion]bool{},
		deleted: map[sr.SubjectVersion]bool{}, levels: map[string]sr.CompatibilityLevel{},
	}
}

func withDeleted(ctx context.Context) context.Context { return sr.WithParams(ctx, sr.ShowDeleted) }

// status returns the HTTP status of a registry's error, or 0.
func status(err error) int {
	if failure, ok := errors.AsType[*sr.ResponseError](err); ok {
		return failure.StatusCode
	}
	return 0
}

// registryError describes a failed call. A request that the registry has refused is not retried.
func registryError(err error, format string, args ...any) error {
	if err == nil {
		return nil
	}
	code := status(err)
	if err = fmt.Errorf(format+": %w", append(args, err)...); code >= 400 && code < 500 {
		return finalError{err}
	}
	return err
}

func (f *schemaFollower) follow(ctx context.Context, _ []topic) error {
	subjects, err := f.from.Subjects(withDeleted(ctx))
	if err != nil {
		return registryError(err, "list the subjects of the source")
	}
	problems := []error{f.copyLevel(ctx, "")}
	for _, subject := range subjects {
		err := f.copySubject(ctx, subject)
		if problems = append(problems, err); err != nil && retriable(err) {
			break
		}
	}
	return errors.Join(problems...)
}

func (f *schemaFollower) copySubject(ctx context.Context, subject string) error {
	versions, err := f.from.SubjectVersions(withDeleted(ctx), subject)
	if err != nil && status(err) != http.StatusNotFound {
		return registryError(err, "list the versions of subject %s", subject)
	}
	live, err := f.from.SubjectVersions(ctx, subject)
	if err != nil && status(err) != http.StatusNotFound {
		return registryError(err, "list the versions of subject %s", subject)
	}
	for _, version := range versions {
		v := sr.SubjectVersion{Subject: subject, Version: version}
		if err := f.copyVersion(ctx, v, 0); err != nil {
			return err
		}
		if slices.Contains(live, version) || f.deleted[v] {
			continue
		}
		// 404: it is deleted already. 422: it is referenced by a version that a later pass deletes.
		switch err := f.to.DeleteSchema(ctx, subject, version, sr.SoftDelete); {
		case err == nil, status(err) == http.StatusNotFound:
			f.deleted[v] = true
		case status(err) != http.StatusUnprocessableEntity:
			return registryError(err, "delete version %d of subject %s", version, subject)
		}
	}
	if len(live) == 0 {
		return nil
	}
	return f.copyLevel(ctx, subject)
}

// maxReferenceDepth ends a cycle of references, which no registry should have.
const maxReferenceDepth = 100

// copyVersion imports a version after those that it references, unless the target has it.
func (f *schemaFollower) copyVersion(ctx context.Context, v sr.SubjectVersion, depth int) error {
	if f.imported[v] || depth > maxReferenceDepth {
		return nil
	}
	s, err := f.from.SchemaByVersion(withDeleted(ctx), v.Subject, v.Version)
	if err != nil {
		return registryError(err, "read version %d of subject %s", v.Version, v.Subject)
	}
	for _, ref := range s.References {
		if err := f.copyVersion(ctx, sr.SubjectVersion{Subject: ref.Subject, Version: ref.Version}, depth+1); err != nil {
			return err
		}
	}
	have, err := f.to.SchemaByVersion(withDeleted(ctx), v.Subject, v.Version)
	switch {
	case err == nil && have.ID != s.ID:
		return finalf("version %d of subject %s has id %d at the source, but %d at the target", v.Version, v.Subject,
			s.ID, have.ID)
	case err == nil, status(err) == http.StatusNotFound:
		err = f.register(ctx, s, err == nil)
	}
	f.imported[v] = err == nil
	return registryError(err, "import version %d of subject %s", v.Version, v.Subject)
}

// register imports a version. It ends the subject's import mode also if the version exists, since a run may have been
// killed in between.
func (f *schemaFollower) register(ctx context.Context, s sr.SubjectSchema, exists bool) (err error) {
	if !exists {
		if err = f.to.SetMode(sr.WithParams(ctx, sr.Force), sr.ModeImport, s.Subject)[0].Err; err != nil {
			return err
		}
		_, err = f.to.RegisterSchema(ctx, s.Subject, s.Schema, s.ID, s.Version)
	}
	mode := f.to.Mode(ctx, s.Subject)[0]
	if mode.Err == nil && mode.Mode == sr.ModeImport {
		mode = f.to.ResetMode(ctx, s.Subject)[0]
	}
	if status(mode.Err) == http.StatusNotFound { // it has no mode of its own
		return err
	}
	return cmp.Or(err, mode.Err)
}

// copyLevel copies the compatibility level of a subject, or the global one.
func (f *schemaFollower) copyLevel(ctx context.Context, subject string) error {
	have := f.from.Compatibility(ctx, subject)[0]
	if status(have.Err) == http.StatusNotFound || have.Err == nil && have.Level == f.levels[subject] {
		return nil
	}
	err := have.Err
	if err == nil {
		err = f.to.SetCompatibility(ctx, sr.SetCompatibility{Level: have.Level}, subject)[0].Err
	}
	if err == nil {
		f.levels[subject] = have.Level
	}
	return registryError(err, "copy the compatibility level of %s", cmp.Or(subject, "the registry"))
}
