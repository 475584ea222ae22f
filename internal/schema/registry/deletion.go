package registry

import (
	"context"
	"strconv"

	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// Deletion is what Confluent's API needs several requests for, of which a later one may be refused.
type Deletion struct {
	Subject   string
	Whole     bool    // all versions, instead of Versions
	Versions  []int32 // numbers, or Latest for the highest that is not deleted
	Permanent bool    // needs no earlier soft delete
}

// Delete deletes all the selected versions, or none of them, and returns them.
func (r *Registry) Delete(ctx context.Context, access acl.Access, d Deletion) ([]schemastore.Version, error) {
	if err := Authorize(access, Delete, d.Subject); err != nil {
		return nil, err
	}

	var deleted []schemastore.Version
	err := r.update(ctx, access, func(v *View, e *edit) (err error) {
		if d.Whole {
			deleted, err = v.allToDelete(d.Subject, d.Permanent)
		} else {
			deleted, err = v.someToDelete(d)
		}
		if err != nil {
			return err
		}
		return v.planDelete(ctx, e, deleted, d.Permanent)
	})
	if err != nil {
		deleted = nil
	}

	r.recordDeletion(ctx, d, deleted, err)
	return deleted, err
}

func (r *Registry) recordDeletion(ctx context.Context, d Deletion, deleted []schemastore.Version, err error) {
	action := "delete-version"
	if d.Whole {
		action = "delete"
	}
	entry := change(ctx, action, d.Subject).With("permanent", strconv.FormatBool(d.Permanent))

	if d.Whole || err != nil {
		r.record(entry, err)
		return
	}
	for _, version := range deleted {
		r.record(withVersionDetails(entry, version), nil)
	}
}

// allToDelete returns the versions that the deletion of a subject changes.
func (v *View) allToDelete(subject string, permanent bool) ([]schemastore.Version, error) {
	versions := v.state.Versions(subject)
	switch {
	case len(versions) == 0:
		return nil, subjectNotFound(subject)
	case permanent:
		return versions, nil
	case !v.isLive(subject):
		return nil, Errorf(SubjectDeleted, "Subject '%s' was soft deleted. Set permanent=true to delete it permanently.",
			subject)
	}
	return Live.apply(versions), nil
}

// someToDelete returns at least one version, and each only once.
func (v *View) someToDelete(d Deletion) (versions []schemastore.Version, _ error) {
	if len(d.Versions) == 0 {
		return nil, Errorf(InvalidVersion, "The list of versions is empty.")
	}

	seen := map[int32]bool{}
	for _, number := range d.Versions {
		filter := WithDeleted
		if number == Latest {
			filter = Live
		}
		version, err := v.find(d.Subject, number, filter)
		switch {
		case err != nil:
			return nil, err
		case version.Deleted && !d.Permanent:
			return nil, versionDeleted(version)
		case !seen[version.Number]:
			versions = append(versions, version)
		}
		seen[version.Number] = true
	}
	return versions, nil
}

func versionDeleted(v schemastore.Version) error {
	return Errorf(VersionDeleted, "Version %d of subject '%s' was soft deleted. Set permanent=true to delete it permanently.",
		v.Number, v.Subject)
}
