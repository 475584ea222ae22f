package schemas

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/sr"
)

// Delete removes one version of a subject, or all if version is 0, and returns their numbers. A permanent delete
// includes the soft delete that the API requires first.
func (r Registry) Delete(ctx context.Context, subject string, version int, permanent bool) ([]int, error) {
	if version == Latest { // the second request would otherwise select another version
		found, err := r.SchemaByVersion(ctx, subject, Latest)
		if err != nil {
			return nil, err
		}
		version = found.Version
	}
	remove := func(how sr.DeleteHow) ([]int, error) {
		if version == 0 {
			return r.DeleteSubject(ctx, subject, how)
		}
		return []int{version}, r.DeleteSchema(ctx, subject, version, how)
	}
	deleted, err := remove(sr.SoftDelete)
	if permanent && (err == nil || IsSoftDeleted(err)) {
		return remove(sr.HardDelete)
	}
	return deleted, err
}

// IsSoftDeleted reports whether the subject or version was already deleted, but not permanently.
func IsSoftDeleted(err error) bool {
	failure, ok := errors.AsType[*sr.ResponseError](err)
	return ok && (failure.ErrorCode == sr.ErrSubjectSoftDeleted.Code ||
		failure.ErrorCode == sr.ErrSchemaVersionSoftDeleted.Code)
}
