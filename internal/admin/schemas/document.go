package schemas

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/schema"
)

// Document is a schema as the REST API carries it. Unlike sr.Schema, it keeps all of a data contract.
type Document struct {
	Format     schema.Format      `json:"schemaType,omitempty"` // empty means Avro
	Text       string             `json:"schema"`
	References []schema.Reference `json:"references,omitempty"`
	Metadata   json.RawMessage    `json:"metadata,omitempty"`
	RuleSet    json.RawMessage    `json:"ruleSet,omitempty"`
}

// SubjectPath returns the path of a subject in the REST API.
func SubjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

// Register adds a schema to a subject, unless that has it, and returns its version without the text.
func (r Registry) Register(ctx context.Context, subject string, d Document) (sr.SubjectSchema, error) {
	var found struct{ ID, Version int }
	err := r.Do(ctx, http.MethodPost, SubjectPath(subject)+"/versions", d, &found)
	if err == nil && found.Version == 0 { // older registries return only the id
		err = r.Do(ctx, http.MethodPost, SubjectPath(subject), d, &found)
	}
	registered := sr.SubjectSchema{Subject: subject, Version: found.Version, ID: found.ID}
	if err == nil {
		err = registered.Type.UnmarshalText([]byte(d.Format))
	}
	return registered, err
}

// Check compares a schema with the versions of a subject that its level selects.
func (r Registry) Check(ctx context.Context, subject string, d Document) (sr.CheckCompatibilityResult, error) {
	var result sr.CheckCompatibilityResult
	path := "/compatibility" + SubjectPath(subject) + "/versions"
	err := r.Do(sr.WithParams(ctx, sr.Verbose), http.MethodPost, path, d, &result)
	return result, err
}

// ErrorCode returns the error_code of a registry's response, or 0.
func ErrorCode(err error) int {
	if failure, ok := errors.AsType[*sr.ResponseError](err); ok {
		return failure.ErrorCode
	}
	return 0
}
