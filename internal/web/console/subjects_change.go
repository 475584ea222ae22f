package console

import (
	"errors"
	"math"
	"strconv"
	"strings"

	schemafile "github.com/korvet-io/korvet/internal/admin/schemas"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// The registry itself authorizes these operations, and applies its modes.

// changedSubject returns the subject in the path.
func (q *request) changedSubject() (string, error) {
	if !q.opt.Registry {
		return "", errRegistryOff
	}
	return registry.ParseSubject(nameInPath(q.http, "subject"))
}

type newSchema struct {
	Format     string             `json:"type" doc:"AVRO, which is the default, PROTOBUF or JSON."`
	Text       string             `json:"schema"`
	References []schema.Reference `json:"references,omitempty"`
}

// parsedSchema is a newSchema as the command line would read it from a file.
type parsedSchema struct {
	doubts
	registration registry.Registration
	document     schemafile.Document
}

func (q *request) parseSchema(s newSchema) (p parsedSchema, err error) {
	subject, err := q.changedSubject()
	if err != nil {
		return p, err
	}
	format, err := schema.ParseFormat(s.Format)
	if err != nil {
		return p, invalid("%v", err)
	}
	warn := func(warning string) { p.Warnings = append(p.Warnings, warning) }
	p.document, err = schemafile.File{Content: []byte(s.Text), Format: format}.Document(warn)
	if err != nil {
		return p, invalid("%v", err)
	} else if p.document.Metadata != nil || p.document.RuleSet != nil {
		return p, invalid("the text has metadata or rules: register it with 'korvet schemas register'")
	}
	if len(s.References) == 0 {
		s.References = p.document.References
	}
	p.registration = registry.Registration{
		Subject: subject, Definition: schema.Definition{Format: format, Text: p.document.Text, References: s.References},
	}
	return p, nil
}

// locate adds the line to an error in a schema's syntax.
func (p parsedSchema) locate(err error) error {
	if hasCode(err, registry.InvalidSchema) {
		if syntax := p.document.SyntaxError(); syntax != nil {
			return registry.Errorf(registry.InvalidSchema, "Invalid schema: %v.", syntax)
		}
	}
	return err
}

func hasCode(err error, code registry.Code) bool {
	refusal, ok := errors.AsType[*registry.Error](err)
	return ok && refusal.Code == code
}

type registeredSchema struct {
	Subject string `json:"subject"`
	Version int32  `json:"version" doc:"An earlier one if the subject had the schema already."`
	ID      int32  `json:"id"`
	doubts
}

func registerSchema(q *request, s newSchema) (r registeredSchema, err error) {
	p, err := q.parseSchema(s)
	if err != nil {
		return r, err
	}
	done, err := q.Registry.Register(q.ctx, q.access, p.registration)
	if err != nil {
		return r, p.locate(err)
	}
	return registeredSchema{p.registration.Subject, done.Version.Number, done.Entry.ID, p.doubts}, nil
}

type checkedSchema struct {
	Compatible bool     `json:"compatible"`
	Level      string   `json:"compatibility" doc:"The level in effect."`
	Reasons    []string `json:"reasons"`
	doubts
}

func checkSchema(q *request, s newSchema) (c checkedSchema, err error) {
	p, err := q.parseSchema(s)
	if err != nil {
		return c, err
	}
	view, err := q.registryView()
	if err != nil {
		return c, err
	}
	reasons, err := view.Check(q.ctx, p.registration, registry.AllVersions)
	if err != nil {
		return c, p.locate(err)
	}
	config, err := view.Config(p.registration.Subject, true)
	return checkedSchema{len(reasons) == 0, config.Compatibility, append([]string{}, reasons...), p.doubts}, err
}

func deleteSchemaParams() []param {
	return append(subjectParams()[:1],
		param{"version", "integer", "Deletes only this version."},
		param{"permanent", "boolean", "Also stops serving the schemas by id, so that records cannot be decoded."})
}

type deletedSchemas struct {
	Subject   string  `json:"subject"`
	Versions  []int32 `json:"versions"`
	Permanent bool    `json:"permanent"`
}

func deleteSchemas(q *request) (d deletedSchemas, err error) {
	d.Subject, err = q.changedSubject()
	if err != nil {
		return d, err
	}
	deletion := registry.Deletion{Subject: d.Subject, Whole: !q.query.Has("version")} // An empty one must not select all.
	for _, text := range q.query["version"] {
		number, err := parseInteger("version", text, 1, math.MaxInt32)
		if err != nil {
			return d, err
		}
		deletion.Versions = append(deletion.Versions, int32(number))
	}
	if q.query.Has("permanent") {
		d.Permanent, err = strconv.ParseBool(q.query.Get("permanent"))
		if err != nil {
			return d, invalid("permanent must be true or false")
		}
	}
	deletion.Permanent = d.Permanent

	versions, err := q.Registry.Delete(q.ctx, q.access, deletion)
	for _, v := range versions {
		d.Versions = append(d.Versions, v.Number)
	}
	return d, err
}

type compatibility struct {
	Level string `json:"compatibility" doc:"NONE, BACKWARD, FORWARD or FULL, or one of the last three with _TRANSITIVE."`
}

func setCompatibility(q *request, c compatibility) (compatibility, error) {
	subject, err := q.changedSubject()
	if err != nil {
		return c, err
	}
	return q.setLevel(subject, c)
}

func setGlobalCompatibility(q *request, c compatibility) (compatibility, error) {
	if !q.opt.Registry {
		return c, errRegistryOff
	}
	return q.setLevel(schemastore.Global, c)
}

func (q *request) setLevel(subject string, c compatibility) (compatibility, error) {
	c.Level = strings.ToUpper(units.Trim(c.Level))
	return c, q.Registry.SetConfig(q.ctx, q.access, subject, schemastore.Config{Compatibility: c.Level})
}

// resetCompatibility returns the level that the subject has afterwards.
func resetCompatibility(q *request) (c compatibility, err error) {
	subject, err := q.changedSubject()
	if err != nil {
		return c, err
	}
	_, err = q.Registry.DeleteConfig(q.ctx, q.access, subject)
	if err != nil && !hasCode(err, registry.SubjectNotFound) { // it had no settings
		return c, err
	}
	view, err := q.registryView()
	if err != nil {
		return c, err
	}
	config, err := view.Config(subject, true)
	return compatibility{config.Compatibility}, err
}
