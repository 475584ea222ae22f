package schemacopy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/admin/schemas"
	"github.com/korvet-io/korvet/internal/schema"
)

// CopyID copies a subject that has a schema, unless the target has the id. It reports whether the target has it then.
// usual is the subject to prefer, and to try if the source cannot name any.
func (c *Copier) CopyID(ctx context.Context, id schema.ID, usual string) (found bool, _ error) {
	path := "/schemas/ids/" + id.String()
	if id.Number == 0 {
		path = "/schemas/guids/" + id.String()
	}
	err := c.To.Do(ctx, http.MethodGet, path, nil, nil)
	if status(err) != http.StatusNotFound {
		return err == nil, err
	}
	names, err := c.subjectsOf(ctx, id, usual)
	if err != nil {
		return false, fmt.Errorf("find the subjects of schema %s at the source: %w", id, err)
	}
	for _, name := range names {
		if err := c.copySubject(ctx, name); err != nil && !errors.Is(err, errStillReferenced) {
			return false, subjectError(name, err)
		}
	}
	if len(names) == 0 {
		return false, nil
	}
	err = c.To.Do(ctx, http.MethodGet, path, nil, nil)
	if status(err) == http.StatusNotFound {
		return false, nil
	}
	return err == nil, err
}

// subjectsOf returns one selected subject of the source that has a schema, or none.
func (c *Copier) subjectsOf(ctx context.Context, id schema.ID, usual string) ([]string, error) {
	names, err := c.uses(ctx, id)
	switch {
	case schemas.ErrorCode(err) == sr.ErrSchemaNotFound.Code:
		return nil, nil
	case status(err) == http.StatusNotFound:
		names = []string{usual}
	case err != nil:
		return nil, err
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		context, _ := splitContext(name)
		return context != "" || !c.Selects(name)
	})
	if slices.Contains(names, usual) { // a schema such as "string" is in many
		return []string{usual}, nil
	}
	return names[:min(len(names), 1)], nil
}

func (c *Copier) uses(ctx context.Context, id schema.ID) ([]string, error) {
	number := int(id.Number)
	if number == 0 {
		ids, err := c.From.SchemaIDsByGUID(ctx, id.String())
		i := slices.IndexFunc(ids, func(one sr.ContextID) bool { return one.Context == "." || one.Context == "" })
		if i < 0 {
			return nil, err
		}
		number = ids[i].ID
	}
	return c.From.SubjectsByID(withDeleted(ctx), number)
}
