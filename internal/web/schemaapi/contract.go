package schemaapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/registry"
)

// maxContractPart bounds the JSON of a request's metadata or ruleSet, whose decoded form can be a hundred times larger.
const maxContractPart = 256 << 10

var errLargeContract = errors.New("metadata or ruleSet is too large")

type metadata schema.Metadata

// UnmarshalJSON takes a property that is a number or a boolean as text, like Confluent's registry.
func (m *metadata) UnmarshalJSON(data []byte) error {
	if len(data) > maxContractPart {
		return errLargeContract
	}
	var sent struct {
		Tags       map[string][]string
		Properties map[string]scalar
		Sensitive  []string
	}
	if err := json.Unmarshal(data, &sent); err != nil {
		return err
	}
	*m = metadata{Tags: sent.Tags, Properties: map[string]string{}, Sensitive: sent.Sensitive}
	for key, value := range sent.Properties {
		m.Properties[key] = string(value)
	}
	return nil
}

type scalar string

func (s *scalar) UnmarshalJSON(data []byte) error {
	if bytes.ContainsAny(data[:1], `"n{[`) {
		return json.Unmarshal(data, (*string)(s))
	}
	*s = scalar(data)
	return nil
}

type ruleSet schema.RuleSet

// UnmarshalJSON refuses unknown members, because dropping a rule could leave fields unencrypted.
func (r *ruleSet) UnmarshalJSON(data []byte) error {
	if len(data) > maxContractPart {
		return errLargeContract
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode((*schema.RuleSet)(r)); err != nil {
		return fmt.Errorf("ruleSet: %w", err)
	}
	return nil
}

// getByMetadata serves the serializers' setting use.latest.with.metadata.
func getByMetadata(ctx context.Context, q *request, v *registry.View) (any, error) {
	keys, values := q.query["key"], q.query["value"]
	if len(keys) != len(values) {
		return nil, registry.Errorf(http.StatusBadRequest, "Each key needs one value.")
	}
	properties := map[string]string{}
	for i, key := range keys {
		properties[key] = values[i]
	}
	version, err := v.WithProperties(q.subject, properties, q.filter())
	if err != nil {
		return nil, err
	}
	return describeVersion(ctx, v, version, q.serialized())
}
