// Package schemascmd implements korvet schemas, a client of the schema registry.
package schemascmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/admin/schemas"
	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/units"
)

// New returns korvet schemas.
func New(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "schemas list|get|register|check|compatibility|delete",
		Aliases: []string{"schema"},
		Short:   "Manage Avro, Protobuf and JSON schemas",
		Long: `Manage the schemas in the registry, which brokers serve on their HTTP port. A subject holds the versions
of one schema. Serializers use the subjects TOPIC-value and TOPIC-key.`,
		Example: `  korvet schemas register orders-value order.avsc
  korvet schemas get orders-value --version 1`,
		Args: usage.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newList(e), newGet(e), newRegister(e), newCheck(e),
		newCompatibility(e), newDelete(e))
	return cmd
}

// schemasFlags are those of every subcommand.
type schemasFlags struct {
	connection connection.Flags
	registry   connection.RegistryFlag
	json       bool
	timeout    time.Duration
}

// bind completes a subcommand that takes from least to most arguments, of which the first is a subject.
func (f *schemasFlags) bind(
	e *process.Env, cmd *cobra.Command, least, most int, run func(context.Context, schemas.Registry, []string) error,
) *cobra.Command {
	f.connection.Define(cmd.Flags())
	f.registry.Define(cmd.Flags())
	cmd.Flags().BoolVar(&f.json, "json", false, "print JSON")
	cmd.Flags().DurationVar(&f.timeout, "timeout", time.Minute, "time limit of the command")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			args[0] = units.Trim(args[0])
		}
		blank := len(args) > 0 && args[0] == ""
		if len(args) < least || len(args) > most || blank {
			return usage.Errorf("the command is: korvet schemas %s", cmd.Use)
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), f.timeout)
		defer cancel()
		registry, err := f.registry.Open(ctx, e, &f.connection)
		if err != nil {
			return err
		}
		return run(ctx, registry, args)
	}
	return cmd
}

// schemaVersion is the JSON form of a subject's version.
type schemaVersion struct {
	Subject    string               `json:"subject,omitempty"`
	Version    int                  `json:"version,omitempty"`
	ID         int                  `json:"id"`
	Type       string               `json:"type"`
	References []sr.SchemaReference `json:"references,omitempty"`
	Schema     string               `json:"schema,omitempty"`
}

func summarizeSchema(s sr.SubjectSchema) schemaVersion {
	return schemaVersion{Subject: s.Subject, Version: s.Version, ID: s.ID, Type: s.Type.String()}
}

func newList(e *process.Env) *cobra.Command {
	var f schemasFlags
	cmd := &cobra.Command{
		Use: "list [SUBJECT]", Aliases: []string{"ls"},
		Short: "List the subjects with their latest version, or all versions of one",
		Example: `  korvet schemas list
  korvet schemas list orders-value`,
	}
	return f.bind(e, cmd, 0, 1, func(ctx context.Context, r schemas.Registry, args []string) (err error) {
		var found []sr.SubjectSchema
		if len(args) == 0 {
			found, err = r.AllSchemas(sr.WithParams(ctx, sr.LatestOnly))
		} else {
			found, err = r.Schemas(ctx, args[0])
		}
		if err != nil {
			return fmt.Errorf("list schemas: %w", err)
		}
		list := []schemaVersion{}
		for _, s := range found {
			list = append(list, summarizeSchema(s))
		}
		if f.json {
			return output.JSON(e.Out, list)
		}
		w := tabwriter.NewWriter(e.Out, 0, 0, 2, ' ', 0)
		fmt.Fprintln(w, "SUBJECT\tVERSION\tID\tTYPE")
		for _, s := range list {
			fmt.Fprintf(w, "%s\t%d\t%d\t%s\n", escape.Line(s.Subject), s.Version, s.ID, s.Type)
		}
		return w.Flush()
	})
}

func newGet(e *process.Env) *cobra.Command {
	var f schemasFlags
	cmd := &cobra.Command{
		Use: "get SUBJECT|--id ID", Short: "Print a schema",
		Example: `  korvet schemas get orders-value --version 1
  korvet schemas get --id 7`,
	}
	version := cmd.Flags().String("version", "latest", "the subject's `version`")
	id := cmd.Flags().Int32("id", 0, "print the schema with this `id`")
	return f.bind(e, cmd, 0, 1, func(ctx context.Context, r schemas.Registry, args []string) error {
		number, err := cmdline.ParseSchemaVersion("--version", *version)
		found := sr.SubjectSchema{ID: int(*id)}
		switch byID := cmd.Flags().Changed("id"); {
		case err != nil:
			return err
		case byID == (len(args) == 1), byID && cmd.Flags().Changed("version"):
			return usage.Errorf("give either a subject, with or without --version, or --id")
		case byID:
			found.Schema, err = r.SchemaByID(ctx, found.ID)
		default:
			found, err = r.SchemaByVersion(ctx, args[0], number)
		}
		if err != nil {
			return fmt.Errorf("read schema: %w", err)
		}
		if f.json {
			s := summarizeSchema(found)
			s.References, s.Schema = found.References, found.Schema.Schema
			return output.JSON(e.Out, s)
		}
		_, err = fmt.Fprintln(e.DataOut(), strings.TrimRight(found.Schema.Schema, "\r\n"))
		return err
	})
}

func newDelete(e *process.Env) *cobra.Command {
	var f schemasFlags
	cmd := &cobra.Command{
		Use: "delete SUBJECT", Short: "Delete a subject or some of its versions",
		Long: `Delete a subject or some of its versions. Consumers can still read the schemas by id,
unless --permanent is set.`,
		Example: "  korvet schemas delete orders-value --version 1",
	}
	versions := cmd.Flags().StringArray("version", nil, "delete only this `version`; repeatable")
	permanent := cmd.Flags().Bool("permanent", false, "also stop serving the schemas by id")
	return f.bind(e, cmd, 1, 1, func(ctx context.Context, r schemas.Registry, args []string) error {
		subject := args[0]
		numbers, err := versionsToDelete(*versions)
		if err != nil {
			return err
		}

		f.connection.AnnounceAt(e, "registry", f.registry.Opened.String())
		deleted, err := r.Delete(ctx, subject, schemas.Deletion{All: len(numbers) == 0, Versions: numbers, Permanent: *permanent})
		if schemas.IsSoftDeleted(err) {
			err = errors.New("already deleted; --permanent also stops serving it by id")
		}
		if err != nil {
			return fmt.Errorf("delete from subject %s: %w", subject, err)
		}

		if f.json {
			return output.JSON(e.Out, map[string]any{"subject": subject, "versions": deleted, "permanent": *permanent})
		}
		_, err = fmt.Fprintf(e.Out, "Deleted %s of subject %s.\n", output.Count(len(deleted), "version"),
			escape.Line(subject))
		return err
	})
}

// versionsToDelete reads the values of --version.
func versionsToDelete(texts []string) (numbers []int, _ error) {
	for _, text := range texts {
		number, err := cmdline.ParseSchemaVersion("--version", text)
		if err != nil {
			return nil, err
		}
		numbers = append(numbers, number)
	}

	slices.Sort(numbers) // schemas.Latest comes first, since another deletion could change what it means.
	return slices.Compact(numbers), nil
}
