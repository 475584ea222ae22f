package schemaapi

import (
	"context"
	"strings"

	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// configUpdate is the request and the response of PUT /config, which name the level differently from GET.
type configUpdate struct {
	Compatibility string `json:"compatibility,omitempty"`
	Policy        string `json:"compatibilityPolicy,omitempty"`
	Normalize     *bool  `json:"normalize,omitempty"`
}

type modeBody struct {
	Mode string `json:"mode"`
}

func getConfig(_ context.Context, q *request, v *registry.View) (any, error) {
	return v.Config(q.subject, q.flag("defaultToGlobal"))
}

func putConfig(ctx context.Context, q *request) (any, error) {
	var body struct {
		configUpdate
		Alias, CompatibilityGroup, ValidateFields                          unsupported
		DefaultMetadata, OverrideMetadata, DefaultRuleSet, OverrideRuleSet unsupported
	}
	if err := q.decode(&body); err != nil {
		return nil, err
	}
	if body.Alias || body.CompatibilityGroup || body.ValidateFields ||
		body.DefaultMetadata || body.OverrideMetadata || body.DefaultRuleSet || body.OverrideRuleSet {
		return nil, registry.Errorf(registry.NotPermitted,
			"Only compatibility, compatibilityPolicy and normalize are supported, "+
				"not aliases, groups, or default metadata and rules.")
	}
	body.Compatibility, body.Policy = strings.ToUpper(body.Compatibility), strings.ToUpper(body.Policy)
	return body.configUpdate, q.registry.SetConfig(ctx, q.access, q.subject, schemastore.Config(body.configUpdate))
}

func deleteConfig(ctx context.Context, q *request) (any, error) {
	return q.registry.DeleteConfig(ctx, q.access, q.subject)
}

func getMode(_ context.Context, q *request, v *registry.View) (any, error) {
	mode, err := v.Mode(q.subject, q.flag("defaultToGlobal"))
	return modeBody{mode}, err
}

func putMode(ctx context.Context, q *request) (any, error) {
	var body modeBody
	if err := q.decode(&body); err != nil {
		return nil, err
	}
	body.Mode = strings.ToUpper(body.Mode)
	return body, q.registry.SetMode(ctx, q.access, q.subject, body.Mode, q.flag("force"))
}

func deleteMode(ctx context.Context, q *request) (any, error) {
	mode, err := q.registry.DeleteMode(ctx, q.access, q.subject)
	return modeBody{mode}, err
}
