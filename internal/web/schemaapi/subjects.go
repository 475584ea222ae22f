package schemaapi

import (
	"context"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

func listSubjects(_ context.Context, q *request, v *registry.View) (any, error) {
	return page(q, v.Subjects(q.prefix, q.filter())), nil
}

func numbers(versions []schemastore.Version) []int32 {
	all := make([]int32, len(versions))
	for i, version := range versions {
		all[i] = version.Number
	}
	return all
}

func listVersions(_ context.Context, q *request, v *registry.View) (any, error) {
	versions, err := v.Versions(q.subject, q.filter())
	return page(q, numbers(versions)), err
}

func getVersion(ctx context.Context, q *request, v *registry.View) (any, error) {
	version, err := v.Version(q.subject, q.version, q.filter())
	if err != nil {
		return nil, err
	}
	return describeVersion(ctx, v, version, q.serialized())
}

func listReferrers(_ context.Context, q *request, v *registry.View) (any, error) {
	version, err := v.Version(q.subject, q.version, registry.WithDeleted)
	if err != nil {
		return nil, err
	}
	return page(q, v.Referrers(version)), nil
}

// lookUp returns a Protobuf schema in the form in which it was sent, because clients cache the response.
func lookUp(ctx context.Context, q *request, v *registry.View) (any, error) {
	sent, err := q.registration()
	if err != nil {
		return nil, err
	}
	found, err := v.Lookup(ctx, sent, q.filter())
	if err != nil {
		return nil, err
	}
	return describeResult(ctx, v, found, q.serialized() || schema.IsDescriptor(sent.Text))
}

// register returns a whole schema if it has a contract, from which a serializer learns the rules that it inherited.
func register(ctx context.Context, q *request) (any, error) {
	sent, err := q.registration()
	if err != nil {
		return nil, err
	}
	done, err := q.registry.Register(ctx, q.access, sent)
	if err != nil {
		return nil, err
	}
	if done.Entry.Contract == (schema.Contract{}) {
		return map[string]any{"id": done.Entry.ID, "guid": done.Entry.GUID, "version": done.Version.Number}, nil
	}
	v, err := q.registry.View(ctx, q.access)
	if err != nil {
		return nil, err
	}
	sentSerialized := sent.Text != "" && schema.IsDescriptor(sent.Text)
	return describeResult(ctx, v, done, q.serialized() || sentSerialized)
}

func checkCompatibility(ctx context.Context, q *request, v *registry.View) (any, error) {
	sent, err := q.registration()
	if err != nil {
		return nil, err
	}
	reasons, err := v.Check(ctx, sent, q.version)
	response := map[string]any{"is_compatible": len(reasons) == 0}
	if q.flag("verbose") {
		response["messages"] = append([]string{}, reasons...)
	}
	return response, err
}

// checkImport is korvet's own. It lets a move find the obstacles to an import without changing anything.
func checkImport(ctx context.Context, q *request, v *registry.View) (any, error) {
	sent, err := q.registration()
	if err != nil {
		return nil, err
	}
	return map[string]any{"id": sent.ID}, v.CheckImport(ctx, sent)
}

func deleteSubject(ctx context.Context, q *request) (any, error) {
	versions, err := q.registry.DeleteSubject(ctx, q.access, q.subject, q.flag("permanent"))
	return numbers(versions), err
}

// deleteAtOnce is korvet's own. It deletes all that the body selects, or nothing.
func deleteAtOnce(ctx context.Context, q *request) (any, error) {
	var body struct {
		All, Permanent bool
		Versions       []int32
	}
	if err := q.decode(&body); err != nil {
		return nil, err
	}
	if body.All == (len(body.Versions) > 0) {
		return nil, registry.Errorf(registry.InvalidVersion, "Send either a list of 'versions' or 'all': true.")
	}

	deletion := registry.Deletion{Subject: q.subject, Whole: body.All, Versions: body.Versions, Permanent: body.Permanent}
	versions, err := q.registry.Delete(ctx, q.access, deletion)
	return numbers(versions), err
}

func deleteVersion(ctx context.Context, q *request) (any, error) {
	version, err := q.registry.DeleteVersion(ctx, q.access, q.subject, q.version, q.flag("permanent"))
	return version.Number, err
}
