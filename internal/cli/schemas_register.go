package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/admin/schemas"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/schema"
)

// schemaFileFlags describe a schema in a file.
type schemaFileFlags struct {
	schemasFlags
	format     string
	references []string
}

func (f *schemaFileFlags) bind(
	e *env, cmd *cobra.Command, run func(ctx context.Context, r schemas.Registry, subject string, s sr.Schema) error,
) *cobra.Command {
	cmd.Flags().StringVar(&f.format, "type", "",
		"`format`: avro, protobuf or json (default: by the file's extension, .avsc, .proto or .json)")
	cmd.Flags().StringArrayVar(&f.references, "reference", nil,
		"`name=subject:version` of an imported file, a named Avro type or a $ref; repeatable")
	return f.schemasFlags.bind(e, cmd, 2, 2, func(ctx context.Context, r schemas.Registry, args []string) error {
		s, err := f.read(e, args[1])
		if err != nil {
			return err
		}
		if err = run(ctx, r, args[0], s); errors.As(err, new(*sr.ResponseError)) && s.Type != sr.TypeProtobuf {
			err = errors.Join(err, locateSyntaxError(s.Schema))
		}
		return err
	})
}

// locateSyntaxError names the line at which text stops being JSON, where the registry counts bytes. It returns nil for
// valid JSON.
func locateSyntaxError(text string) error {
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(text), new(json.RawMessage)))
	if !ok || syntax.Offset == 0 {
		return nil
	}
	return fmt.Errorf("line %d is not valid JSON, which has no comments or trailing commas",
		1+strings.Count(text[:syntax.Offset-1], "\n"))
}

func (f *schemaFileFlags) read(e *env, path string) (s sr.Schema, err error) {
	var text []byte
	if path == "-" {
		text, err = secretfile.ReadAll("standard input", e.in)
	} else {
		text, err = secretfile.Read(path)
	}
	if err != nil {
		return s, err
	}
	s.Schema = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)) // only LF ends a Protobuf comment
	if !utf8.ValidString(s.Schema) {
		return s, fmt.Errorf("%s is not text in UTF-8 or UTF-16", path)
	}
	if s.Type, err = f.schemaType(path, text); err != nil {
		return s, usageError{err}
	}
	for _, flag := range f.references {
		name, target, _ := strings.Cut(flag, "=")
		i := strings.LastIndexByte(target, ':')
		version, err := units.ParseInt(target[i+1:], 32)
		if name == "" || i < 1 || err != nil || version < 1 {
			return s, usageError{fmt.Errorf("--reference %s: write it as name=subject:version", flag)}
		}
		s.References = append(s.References,
			sr.SchemaReference{Name: units.Trim(name), Subject: units.Trim(target[:i]), Version: int(version)})
	}
	return s, nil
}

var formatsByExtension = map[string]schema.Format{".avsc": schema.Avro, ".proto": schema.Protobuf, ".json": schema.JSON}

func (f *schemaFileFlags) schemaType(path string, text []byte) (t sr.SchemaType, err error) {
	format := formatsByExtension[strings.ToLower(filepath.Ext(path))]
	var root struct{ Type string }
	switch {
	case f.format != "":
		if format, err = schema.ParseFormat(units.Trim(f.format)); err != nil {
			return t, fmt.Errorf("--type: %w", err)
		}
	case format == "":
		return t, errors.New("the file's name does not show its format: add --type avro, protobuf or json")
	case format == schema.JSON && json.Unmarshal(text, &root) == nil && root.Type == "record":
		format = schema.Avro // JSON Schema has no such type
	}
	err = t.UnmarshalText([]byte(format))
	return t, err
}

func newSchemasRegister(e *env) *cobra.Command {
	var f schemaFileFlags
	cmd := &cobra.Command{
		Use: "register SUBJECT FILE", Short: "Add a schema to a subject",
		Long: `Add a schema to a subject, if it is compatible with the earlier versions. A schema that the subject
already has keeps its version. The file - is standard input.`,
		Example: `  korvet schemas register orders-value order.proto --reference money.proto=money:1`,
	}
	return f.bind(e, cmd, func(ctx context.Context, r schemas.Registry, subject string, s sr.Schema) error {
		created, err := r.CreateSchema(ctx, subject, s)
		if err != nil {
			return fmt.Errorf("register in subject %s: %w", subject, err)
		}
		if f.json {
			return printJSON(e.out, summarizeSchema(created))
		}
		_, err = fmt.Fprintf(e.out, "Schema %d is version %d of subject %s.\n", created.ID, created.Version,
			escape.Line(subject))
		return err
	})
}

func newSchemasCheck(e *env) *cobra.Command {
	var f schemaFileFlags
	cmd := &cobra.Command{
		Use: "check SUBJECT FILE", Short: "Check that a schema is compatible with a subject",
		Long: `Check a schema as register would, and change nothing. Exit code 1: it is invalid or not compatible.`,
	}
	return f.bind(e, cmd, func(ctx context.Context, r schemas.Registry, subject string, s sr.Schema) error {
		const allVersions = -2 // those that the subject's level selects
		result, err := r.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), subject, allVersions, s)
		switch {
		case err != nil:
			return fmt.Errorf("check against subject %s: %w", subject, err)
		case f.json:
			reasons := append([]string{}, result.Messages...)
			err = printJSON(e.out, map[string]any{"subject": subject, "compatible": result.Is, "reasons": reasons})
		case result.Is:
			_, err = fmt.Fprintf(e.out, "The schema is compatible with subject %s.\n", escape.Line(subject))
		}
		if err == nil && !result.Is {
			err = fmt.Errorf("the schema is not compatible with subject %s:\n  %s", subject,
				strings.Join(result.Messages, "\n  "))
		}
		return err
	})
}
