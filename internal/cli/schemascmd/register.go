package schemascmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/admin/schemas"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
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
	e *process.Env, cmd *cobra.Command, run func(context.Context, schemas.Registry, string, schemas.Document) error,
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
		err = run(ctx, r, args[0], s)
		if schemas.ErrorCode(err) == sr.ErrInvalidSchema.Code {
			err = errors.Join(err, s.SyntaxError())
		}
		return err
	})
}

func (f *schemaFileFlags) read(e *process.Env, path string) (s schemas.Document, err error) {
	file := schemas.File{Name: path}
	if f.format != "" {
		file.Format, err = schema.ParseFormat(units.Trim(f.format))
		if err != nil {
			return s, usage.Errorf("--type: %w", err)
		}
	}
	if path == "-" {
		file.Content, err = secretfile.ReadAll("standard input", e.In)
	} else {
		file.Content, err = secretfile.Read(path)
	}
	if err != nil {
		return s, err
	}
	if !utf8.Valid(file.Content) {
		return s, fmt.Errorf("%s is not text in UTF-8 or UTF-16", path)
	}
	s, err = file.Document(e.Warn)
	if err != nil {
		return s, usage.Error(err)
	}
	for _, flag := range f.references {
		ref, err := parseReference(flag)
		if err != nil {
			return s, usage.Error(err)
		}
		isReplaced := func(other schema.Reference) bool { return other.Name == ref.Name }
		s.References = append(slices.DeleteFunc(s.References, isReplaced), ref)
	}
	return s, nil
}

func parseReference(flag string) (schema.Reference, error) {
	name, target, _ := strings.Cut(flag, "=")
	i := strings.LastIndexByte(target, ':')
	version, err := units.ParseInt(target[i+1:], 32)
	if name == "" || i < 1 || err != nil || version < 1 {
		return schema.Reference{}, fmt.Errorf("--reference %s: write it as name=subject:version", flag)
	}
	return schema.Reference{Name: units.Trim(name), Subject: units.Trim(target[:i]), Version: int32(version)}, nil
}

func newRegister(e *process.Env) *cobra.Command {
	var f schemaFileFlags
	cmd := &cobra.Command{
		Use: "register SUBJECT FILE", Short: "Add a schema to a subject",
		Long: `Add a schema to a subject, if it is compatible with the earlier versions. A schema that the subject
already has keeps its version. The file - is standard input. A file may also hold the schema as the REST API does,
in {"schema": "..."}.`,
		Example: `  korvet schemas register orders-value order.proto --reference money.proto=money:1`,
	}
	return f.bind(e, cmd, func(ctx context.Context, r schemas.Registry, subject string, s schemas.Document) error {
		created, err := r.Register(ctx, subject, s)
		if err != nil {
			return fmt.Errorf("register in subject %s: %w", subject, err)
		}
		if f.json {
			return output.JSON(e.Out, summarizeSchema(created))
		}
		_, err = fmt.Fprintf(e.Out, "Schema %d is version %d of subject %s.\n", created.ID, created.Version,
			escape.Line(subject))
		return err
	})
}

func newCheck(e *process.Env) *cobra.Command {
	var f schemaFileFlags
	cmd := &cobra.Command{
		Use: "check SUBJECT FILE", Short: "Check that a schema is compatible with a subject",
		Long:    `Check a schema as register would, and change nothing. Exit code 1: it is invalid or not compatible.`,
		Example: "  korvet schemas check orders-value order.avsc",
	}
	return f.bind(e, cmd, func(ctx context.Context, r schemas.Registry, subject string, s schemas.Document) error {
		result, err := r.Check(ctx, subject, s)
		if err != nil {
			return fmt.Errorf("check against subject %s: %w", subject, err)
		}
		warnOfEmptySubject(ctx, e, r, subject)

		switch {
		case f.json:
			reasons := append([]string{}, result.Messages...)
			err = output.JSON(e.Out, map[string]any{"subject": subject, "compatible": result.Is, "reasons": reasons})
		case result.Is:
			_, err = fmt.Fprintf(e.Out, "The schema is compatible with subject %s.\n", escape.Line(subject))
		}
		if err == nil && !result.Is {
			err = fmt.Errorf("the schema is not compatible with subject %s:\n  %s", subject,
				strings.Join(result.Messages, "\n  "))
		}
		return err
	})
}
