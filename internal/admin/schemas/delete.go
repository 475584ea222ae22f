package schemas

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"
)

// Deletion selects versions of a subject.
type Deletion struct {
	All       bool  `json:"all"`
	Versions  []int `json:"versions"` // unless All; Latest must come first
	Permanent bool  `json:"permanent"`
}

// Delete deletes versions of a subject, and returns their numbers. A permanent delete needs no soft one before it.
// korvet deletes all of them or none. Another registry takes several requests, and the error says what those have changed.
func (r Registry) Delete(ctx context.Context, subject string, d Deletion) (deleted []int, err error) {
	err = r.Do(ctx, http.MethodPost, SubjectPath(subject)+"/delete", d, &deleted)
	if !lacksPath(err) {
		return deleted, err
	}

	if d.All {
		remove := func(how sr.DeleteHow) ([]int, error) { return r.DeleteSubject(ctx, subject, how) }
		return inTwoSteps(remove, d.Permanent)
	}
	return r.deleteEach(ctx, subject, d)
}

func lacksPath(err error) bool {
	failure, ok := errors.AsType[*sr.ResponseError](err)
	if !ok || IsNotFound(err) {
		return false
	}
	return failure.StatusCode == http.StatusNotFound || failure.StatusCode == http.StatusMethodNotAllowed
}

func (r Registry) deleteEach(ctx context.Context, subject string, d Deletion) (deleted []int, _ error) {
	for _, number := range d.Versions {
		if number == Latest { // The second request would otherwise select another version.
			found, err := r.SchemaByVersion(ctx, subject, Latest)
			if err != nil {
				return nil, err
			}
			number = found.Version
		}
		if slices.Contains(deleted, number) { // It was the latest.
			continue
		}

		remove := func(how sr.DeleteHow) ([]int, error) { return nil, r.DeleteSchema(ctx, subject, number, how) }
		_, err := inTwoSteps(remove, d.Permanent)
		if err != nil && len(deleted) > 0 {
			return nil, fmt.Errorf("version %d, after deleting %v: %w", number, deleted, err)
		} else if err != nil {
			return nil, err
		}
		deleted = append(deleted, number)
	}
	return deleted, nil
}

// inTwoSteps precedes a permanent delete with the soft one that Confluent's API requires.
func inTwoSteps(remove func(sr.DeleteHow) ([]int, error), permanent bool) ([]int, error) {
	deleted, softErr := remove(sr.SoftDelete)
	isSoftlyDeleted := softErr == nil || IsSoftDeleted(softErr)
	if !permanent || !isSoftlyDeleted {
		return deleted, softErr
	}

	deleted, err := remove(sr.HardDelete)
	if err != nil && softErr == nil {
		return nil, fmt.Errorf("it is now deleted softly, but not permanently: %w", err)
	}
	return deleted, err
}

// IsSoftDeleted reports whether the subject or version was already deleted, but not permanently.
func IsSoftDeleted(err error) bool {
	failure, ok := errors.AsType[*sr.ResponseError](err)
	return ok && (failure.ErrorCode == sr.ErrSubjectSoftDeleted.Code ||
		failure.ErrorCode == sr.ErrSchemaVersionSoftDeleted.Code)
}
