package schemaapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// request is a request that has matched a route. What the route's path lacks is zero.
type request struct {
	route    string // the method and the path's pattern
	registry *registry.Registry
	access   acl.Access
	query    url.Values
	body     io.Reader

	subject       string
	version       int32
	id            schema.ID
	prefix        string
	offset, limit int // a negative limit is none
}

func (q *request) parseSegment(pattern, value string) (err error) {
	switch pattern {
	case "{subject}":
		q.subject, err = registry.ParseSubject(value)
	case "{version}":
		q.version, err = parseVersion(value)
	case "{id}":
		number, err := strconv.ParseInt(value, 10, 32)
		if err != nil {
			return registry.Errorf(registry.SchemaNotFound, "Schema not found: an id is a 32-bit number.")
		}
		q.id.Number = int32(number)
	case "{guid}":
		q.id.GUID, err = uuid.Parse(value)
		if err != nil {
			return registry.Errorf(registry.SchemaNotFound, "Schema not found: %v.", err)
		}
	}
	return err
}

func parseVersion(text string) (int32, error) {
	if strings.EqualFold(text, "latest") {
		return registry.Latest, nil
	}
	number, err := strconv.ParseInt(text, 10, 32)
	valid := number >= 1 || int32(number) == registry.Latest
	if err != nil || !valid {
		return 0, registry.Errorf(registry.InvalidVersion, "A version is a number from 1 to %d, or 'latest'.",
			math.MaxInt32)
	}
	return int32(number), nil
}

func (q *request) parseQuery() (err error) {
	if _, err := registry.Unqualify(q.query.Get("subject")); err != nil { // only selects the context of an id
		return err
	}
	q.prefix, err = registry.Unqualify(q.query.Get("subjectPrefix"))
	if err != nil {
		return err
	}
	var errOffset, errLimit error
	q.offset, errOffset = strconv.Atoi(cmp.Or(q.query.Get("offset"), "0"))
	q.limit, errLimit = strconv.Atoi(cmp.Or(q.query.Get("limit"), "-1"))
	if errOffset != nil || errLimit != nil || q.offset < 0 {
		return registry.Errorf(http.StatusBadRequest, "The offset and the limit must be numbers, the offset from 0.")
	}
	return nil
}

// flag accepts any case, since Python sends True.
func (q *request) flag(name string) bool { return strings.EqualFold(q.query.Get(name), "true") }

func (q *request) serialized() bool { return strings.EqualFold(q.query.Get("format"), "serialized") }

func (q *request) filter() registry.Filter {
	switch {
	case q.flag("deletedOnly"):
		return registry.OnlyDeleted
	case q.flag("deleted"):
		return registry.WithDeleted
	}
	return registry.Live
}

// page applies the offset and the limit. The result is never nil, which JSON would spell null.
func page[T any](q *request, items []T) []T {
	items = items[min(q.offset, len(items)):]
	if q.limit >= 0 {
		items = items[:min(q.limit, len(items))]
	}
	return append([]T{}, items...)
}

func (q *request) decode(into any) error {
	data, err := io.ReadAll(q.body)
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return registry.Errorf(http.StatusRequestEntityTooLarge, "The body is larger than %d MB.", maxBodyBytes>>20)
	}
	if err == nil {
		err = json.Unmarshal(data, into)
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return registry.Errorf(http.StatusBadRequest, "Invalid body: '%s' cannot be a JSON %s.",
			cmp.Or(wrong.Field, "body"), wrong.Value)
	} else if err != nil {
		return registry.Errorf(http.StatusBadRequest, "Invalid body: %v.", err)
	}
	return nil
}

// unsupported is a part of a body that korvet does not implement. It is true unless the part is empty.
type unsupported bool

func (u *unsupported) UnmarshalJSON(data []byte) error {
	var members map[string]json.RawMessage
	if json.Unmarshal(data, &members) != nil {
		members = map[string]json.RawMessage{"": data}
	}
	for _, member := range members {
		switch strings.Join(strings.Fields(string(member)), "") {
		case "null", "false", `""`, "{}", "[]":
		default:
			*u = true
		}
	}
	return nil
}

// registration reads a body that has a schema.
func (q *request) registration() (registry.Registration, error) {
	var body struct {
		Schema, SchemaType string
		References         references
		ID, Version        int32
		GUID               string
		Metadata           *metadata
		RuleSet            *ruleSet
	}
	if err := q.decode(&body); err != nil {
		return registry.Registration{}, err
	}
	format, err := schema.ParseFormat(body.SchemaType)
	if err != nil {
		return registry.Registration{}, registry.Errorf(registry.InvalidSchema, "Invalid schema: %v.", err)
	}
	guid, err := uuid.Parse(cmp.Or(body.GUID, uuid.Nil.String()))
	if err != nil && body.ID > 0 {
		return registry.Registration{}, registry.Errorf(registry.InvalidSchema, "Invalid guid: %v.", err)
	}
	return registry.Registration{
		Subject: q.subject, ID: max(body.ID, 0), Version: max(body.Version, 0), GUID: guid,
		Definition: schema.Definition{Format: format, Text: body.Schema, References: body.References},
		Contract: schema.Contract{
			Metadata: (*schema.Metadata)(body.Metadata), RuleSet: (*schema.RuleSet)(body.RuleSet),
		},
	}, nil
}

// references keeps one more than a schema may have, so that a long list is refused without being held in memory.
type references []schema.Reference

func (r *references) UnmarshalJSON(data []byte) error {
	var first [schema.MaxReferences + 1]*schema.Reference
	err := json.Unmarshal(data, &first)
	for _, ref := range &first {
		if ref != nil {
			*r = append(*r, *ref)
		}
	}
	return err
}
