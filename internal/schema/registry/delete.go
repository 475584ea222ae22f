package registry

import (
	"context"
	"slices"
	"strconv"

	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// DeleteSubject deletes all versions of a subject and returns them. A permanent delete must follow a soft one.
func (r *Registry) DeleteSubject(
	ctx context.Context, access acl.Access, subject string, permanent bool,
) (deleted []schemastore.Version, err error) {
	defer func() { r.record(change(ctx, "delete", subject).With("permanent", strconv.FormatBool(permanent)), err) }()

	if err := Authorize(access, Delete, subject); err != nil {
		return nil, err
	}
	err = r.update(ctx, access, func(v *View, e *edit) (err error) {
		if permanent && v.isLive(subject) {
			return Errorf(SubjectNotDeleted, "Subject '%s' must be deleted softly before it is deleted permanently.",
				subject)
		}
		deleted, err = v.allToDelete(subject, permanent)
		if err != nil {
			return err
		}
		return v.planDelete(ctx, e, deleted, permanent)
	})
	return deleted, err
}

// DeleteVersion deletes one version, or the Latest, and returns it. A permanent delete must follow a soft one.
func (r *Registry) DeleteVersion(
	ctx context.Context, access acl.Access, subject string, number int32, permanent bool,
) (deleted schemastore.Version, err error) {
	defer func() {
		e := change(ctx, "delete-version", subject).With("permanent", strconv.FormatBool(permanent))
		r.record(withVersionDetails(e, deleted), err)
	}()

	if err := Authorize(access, Delete, subject); err != nil {
		return deleted, err
	}
	filter := WithDeleted
	if number == Latest && !permanent {
		filter = Live
	}
	err = r.update(ctx, access, func(v *View, e *edit) (err error) {
		deleted, err = v.find(subject, number, filter)
		switch {
		case err != nil:
			return err
		case permanent && !deleted.Deleted:
			return Errorf(VersionNotDeleted, "Version %d of subject '%s' must be deleted softly before it is deleted "+
				"permanently.", deleted.Number, subject)
		case !permanent && deleted.Deleted:
			return versionDeleted(deleted)
		}
		return v.planDelete(ctx, e, []schemastore.Version{deleted}, permanent)
	})
	return deleted, err
}

// planDelete deletes versions of one subject. The subject's settings and mode go with its last live version.
func (v *View) planDelete(ctx context.Context, e *edit, versions []schemastore.Version, permanent bool) error {
	subject := versions[0].Subject
	if err := v.checkWritable(subject); err != nil {
		return err
	}
	if permanent {
		if err := v.checkNotDecoding(ctx, versions); err != nil {
			return err
		}
	}

	going := map[schemastore.Version]bool{}
	for _, version := range versions {
		going[version] = true
	}
	someStay := func(versions []schemastore.Version) bool {
		return slices.ContainsFunc(versions, func(version schemastore.Version) bool { return !going[version] })
	}
	for _, version := range versions {
		for _, id := range v.state.Referrers(version) {
			if someStay(Live.apply(v.state.Uses(id))) {
				return Errorf(StillReferenced, "Version %d of subject '%s' is referenced by schema %d.",
					version.Number, subject, id)
			}
		}
		if !permanent {
			version.Deleted = true
			e.PutVersion(version)
			continue
		}
		e.RemoveVersion(version)
		if entry := *v.EntryOf(version); !someStay(v.state.Uses(entry.ID)) {
			entry.Purged = true
			e.PutEntry(entry)
		}
	}
	if v.isLive(subject) && !someStay(Live.apply(v.state.Versions(subject))) {
		e.PutConfig(subject, schemastore.Config{})
		e.PutMode(subject, "")
	}
	return nil
}
