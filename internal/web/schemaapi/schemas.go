package schemaapi

import (
	"context"
	"net/http"
	"slices"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// The limits of one response of /schemas.
const (
	maxListed      = 1000
	maxListedBytes = 32 << 20
)

// schemaBody is a schema in a response, with its place in a subject if the request names one.
type schemaBody struct {
	Subject string    `json:"subject,omitempty"`
	Version int32     `json:"version,omitempty"`
	ID      int32     `json:"id"`
	GUID    uuid.UUID `json:"guid"`
	schema.Definition
	schema.Contract
	Deleted bool `json:"deleted,omitempty"`
}

func describe(ctx context.Context, v *registry.View, e *schemastore.Entry, serialized bool) (schemaBody, error) {
	text, err := v.Text(ctx, e, serialized)
	def := schema.Definition{Format: e.Format, Text: text, References: e.References}
	return schemaBody{ID: e.ID, GUID: e.GUID, Definition: def, Contract: e.Contract}, err
}

func describeVersion(
	ctx context.Context, v *registry.View, version schemastore.Version, serialized bool,
) (schemaBody, error) {
	return describeResult(ctx, v, registry.Registered{Version: version, Entry: v.EntryOf(version)}, serialized)
}

func describeResult(
	ctx context.Context, v *registry.View, result registry.Registered, serialized bool,
) (schemaBody, error) {
	version := result.Version
	body, err := describe(ctx, v, result.Entry, serialized)
	body.Subject = version.Subject
	body.Version = version.Number
	body.Deleted = version.Deleted
	return body, err
}

// onlyText reduces a schemaBody to the schema's text.
func onlyText(next read) read {
	return func(ctx context.Context, q *request, v *registry.View) (any, error) {
		response, err := next(ctx, q, v)
		body, _ := response.(schemaBody)
		return rawText(body.Text), err
	}
}

func getSchema(ctx context.Context, q *request, v *registry.View) (any, error) {
	e, err := v.Entry(q.id)
	if err != nil {
		return nil, err
	}
	return describe(ctx, v, e, q.serialized())
}

func listSchemas(ctx context.Context, q *request, v *registry.View) (any, error) {
	var all []schemastore.Version
	for _, subject := range v.Subjects(q.prefix, registry.WithDeleted) {
		versions, _ := v.Versions(subject, q.filter()) // the filter may leave none
		if q.flag("latestOnly") {
			versions = versions[max(len(versions)-1, 0):]
		}
		all = append(all, versions...)
	}
	if q.limit < 0 || q.limit > maxListed {
		q.limit = maxListed
	}
	bodies := []schemaBody{}
	size := 0
	for _, version := range page(q, all) {
		size += v.EntryOf(version).Size
		if size > maxListedBytes {
			return nil, registry.Errorf(http.StatusBadRequest, "The schemas have more than %d MB. Set limit=%d or less.",
				maxListedBytes>>20, len(bodies))
		}
		body, err := describeVersion(ctx, v, version, q.serialized())
		if err != nil {
			return nil, err
		}
		bodies = append(bodies, body)
	}
	return bodies, nil
}

func listSubjectsOfSchema(_ context.Context, q *request, v *registry.View) (any, error) {
	e, err := v.Entry(q.id)
	if err != nil {
		return nil, err
	}
	var subjects []string
	for _, use := range v.Uses(e.ID, q.filter()) {
		subjects = append(subjects, use.Subject)
	}
	return page(q, slices.Compact(subjects)), nil
}

func listVersionsOfSchema(_ context.Context, q *request, v *registry.View) (any, error) {
	e, err := v.Entry(q.id)
	if err != nil {
		return nil, err
	}
	var versions []map[string]any
	for _, use := range v.Uses(e.ID, q.filter()) {
		versions = append(versions, map[string]any{"subject": use.Subject, "version": use.Number})
	}
	return page(q, versions), nil
}

func listIDs(_ context.Context, q *request, v *registry.View) (any, error) {
	e, err := v.Entry(q.id)
	if err != nil {
		return nil, err
	}
	return []map[string]any{{"context": defaultContext, "id": e.ID}}, nil
}
