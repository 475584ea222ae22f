package schemacopy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/admin/schemas"
	"github.com/korvet-io/korvet/internal/schema"
)

// CopyID copies a subject that has a schema, unless the target has the id. It reports whether the target has it then.
// usual is the subject to prefer, and to try if the source cannot name any.
func (c *Copier) CopyID(ctx context.Context, id schema.ID, usual string) (found bool, _ error) {
	if found, err := c.to.has(ctx, id); found || err != nil {
		return found, err
	}
	number, uses, err := c.uses(ctx, id, usual)
	if err != nil {
		return false, fmt.Errorf("find its subjects at the source: %w", err)
	}
	uses = slices.DeleteFunc(uses, func(use sr.SubjectVersion) bool {
		context, _ := splitContext(use.Subject)
		return context != "" || !c.Selects(use.Subject)
	})
	if len(uses) == 0 {
		return false, nil
	}
	use := uses[max(0, slices.IndexFunc(uses, func(use sr.SubjectVersion) bool { return use.Subject == usual }))]
	copyErr := c.copySubject(ctx, use.Subject)
	if found, err := c.to.has(ctx, id); found || err != nil {
		return found, err
	}
	if copyErr == nil && use.Version != 0 {
		copyErr = c.addTwin(ctx, number, use)
		found = copyErr == nil
	}
	if copyErr != nil {
		return false, subjectError(use.Subject, copyErr)
	}
	return found, nil
}

func (r *registry) has(ctx context.Context, id schema.ID) (bool, error) {
	path := "/schemas/ids/" + id.String()
	if id.Number == 0 {
		path = "/schemas/guids/" + id.String()
	}
	err := r.client.Do(ctx, http.MethodGet, path, nil, nil)
	if status(err) == http.StatusNotFound {
		return false, nil
	}
	return err == nil, err
}

// uses returns a schema's number and versions at the source. If that cannot list them, the result is the usual subject
// without a version.
func (c *Copier) uses(
	ctx context.Context, id schema.ID, usual string,
) (number int, uses []sr.SubjectVersion, err error) {
	number = int(id.Number)
	if number == 0 {
		var ids []sr.ContextID
		ids, err = c.From.SchemaIDsByGUID(ctx, id.String())
		for _, one := range ids {
			if one.Context == "." {
				number = one.ID
			}
		}
	}
	if number != 0 {
		uses, err = c.From.SchemaVersionsByID(withDeleted(ctx), number)
	}
	switch {
	case schemas.ErrorCode(err) == sr.ErrSchemaNotFound.Code:
		return number, nil, nil
	case status(err) == http.StatusNotFound:
		return number, []sr.SubjectVersion{{Subject: usual}}, nil
	}
	return number, uses, err
}

// addTwin imports an id that shares a version with another, as korvet has for a second spelling of a Protobuf schema.
// Only records name it.
func (c *Copier) addTwin(ctx context.Context, id int, use sr.SubjectVersion) error {
	twin := &version{}
	if err := c.From.Do(ctx, http.MethodGet, "/schemas/ids/"+strconv.Itoa(id), nil, twin); err != nil {
		return fmt.Errorf("read schema %d at the source: %w", id, err)
	}
	twin.Number, twin.ID = use.Version, int32(id)
	return errors.Join(c.add(ctx, use.Subject, twin, 0), c.endImport(ctx, use.Subject))
}
