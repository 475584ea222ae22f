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

// CopyID copies a subject that has a schema. It reports whether the target has the id then. usual is the subject to
// prefer, and to try if the source cannot name any.
//
// The id alone is not enough, because a table follows fields through the subject's earlier versions. The target may have
// got it without those, as a reference or in another subject.
func (c *Copier) CopyID(ctx context.Context, id schema.ID, usual string) (found bool, _ error) {
	found, err := c.to.has(ctx, id)
	if err != nil {
		return false, err
	}
	if found {
		if complete, err := c.to.hasHistory(ctx, id, usual); complete || err != nil {
			return true, err
		}
	}
	number, uses, err := c.from.uses(ctx, id, usual)
	if err != nil {
		return found, fmt.Errorf("find its subjects at the source: %w", err)
	}
	uses = slices.DeleteFunc(uses, func(use sr.SubjectVersion) bool {
		context, _ := splitContext(use.Subject)
		return context != "" || !c.Selects(use.Subject)
	})
	if len(uses) == 0 {
		return found, nil
	}
	inUsual := slices.IndexFunc(uses, func(use sr.SubjectVersion) bool { return use.Subject == usual })
	use := uses[max(0, inUsual)]
	copyErr := c.copySubject(ctx, use.Subject)
	found, err = c.to.has(ctx, id)
	if err != nil {
		return false, err
	}
	if !found && copyErr == nil && use.Version != 0 {
		copyErr = c.addTwin(ctx, number, use)
		found = copyErr == nil
	}
	aboutOtherVersions := found && IsFinal(copyErr) // the passes report that
	if copyErr == nil || aboutOtherVersions {
		return found, nil
	}
	return found, subjectError(use.Subject, copyErr)
}

// hasHistory reports whether a subject has a schema, and a version for every number before it.
func (r *registry) hasHistory(ctx context.Context, id schema.ID, name string) (bool, error) {
	_, uses, err := r.uses(ctx, id, name)
	own := slices.IndexFunc(uses, func(use sr.SubjectVersion) bool { return use.Subject == name })
	if err != nil || own < 0 {
		return false, err
	}
	numbers, err := r.versionNumbers(withDeleted(ctx), name)
	before, isThere := slices.BinarySearch(numbers, uses[own].Version)
	return isThere && before == uses[own].Version-1, err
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

// uses returns a schema's number and versions. If the registry cannot list them, the result is the usual subject
// without a version.
func (r *registry) uses(
	ctx context.Context, id schema.ID, usual string,
) (number int, uses []sr.SubjectVersion, err error) {
	number = int(id.Number)
	if number == 0 {
		var ids []sr.ContextID
		ids, err = r.client.SchemaIDsByGUID(ctx, id.String())
		for _, one := range ids {
			if one.Context == "." {
				number = one.ID
			}
		}
	}
	if number != 0 {
		uses, err = r.client.SchemaVersionsByID(withDeleted(ctx), number)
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
