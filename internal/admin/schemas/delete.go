package schemas

import (
	"context"
	"errors"
	"fmt"
	"slices"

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

// DeleteVersions calls Delete for each number in turn, and returns the versions that were deleted.
func (r Registry) DeleteVersions(ctx context.Context, subject string, numbers []int, permanent bool) ([]int, error) {
	deleted := []int{}
	for _, number := range numbers {
		if slices.Contains(deleted, number) { // It was the latest.
			continue
		}

		more, err := r.Delete(ctx, subject, number, permanent)
		if IsSoftDeleted(err) {
			err = errors.New("already deleted; --permanent also stops serving it by id")
		}
		if err != nil && len(deleted) > 0 {
			return nil, fmt.Errorf("version %d, after deleting %v: %w", number, deleted, err)
		} else if err != nil {
			return nil, err
		}
		deleted = append(deleted, more...)
	}
	return deleted, nil
}

// IsSoftDeleted reports whether the subject or version was already deleted, but not permanently.
func IsSoftDeleted(err error) bool {
	failure, ok := errors.AsType[*sr.ResponseError](err)
	return ok && (failure.ErrorCode == sr.ErrSubjectSoftDeleted.Code ||
		failure.ErrorCode == sr.ErrSchemaVersionSoftDeleted.Code)
}
