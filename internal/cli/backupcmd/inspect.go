package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/operations/backup/repository"
)

const backupIDHelp = "the backup's `id`, as 'korvet backup list' shows it (default the newest)"

func newList(e *process.Env) *cobra.Command {
	var f backupFlags
	return f.subcommand(&cobra.Command{
		Use:     "list LOCATION",
		Short:   "List the backups in a directory or bucket",
		Long:    "List the finished backups, oldest first. They share their table files, so their sizes do not add up.",
		Example: "  korvet backup list /mnt/backups",
		RunE:    func(cmd *cobra.Command, _ []string) error { return f.list(cmd.Context(), e) },
	})
}

func (f *backupFlags) list(ctx context.Context, e *process.Env) error {
	_, repo, err := f.open(ctx, e)
	if err != nil {
		return err
	}
	ids, err := repo.IDs(ctx)
	if err != nil {
		return err
	}
	if len(ids) == 0 {
		e.Warn(repo.Location + " holds no finished backup")
	}

	var unreadable error
	backups := []repository.Summary{}
	for _, id := range ids {
		m, err := repo.Manifest(ctx, id)
		unreadable = errors.Join(unreadable, err)
		if err == nil {
			backups = append(backups, m.Summary())
		}
	}
	if f.json {
		return errors.Join(output.JSON(e.Out, backups), unreadable)
	}

	w := tabwriter.NewWriter(e.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "ID\tTIME\tCLUSTER\tSTORAGE FORMAT\tTABLES\tFILES\tSIZE")
	for _, b := range backups {
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%d\t%d\t%s\n", escape.Line(b.ID), output.Time(b.Time.UnixMilli()),
			escape.Line(b.ClusterID),
			b.StorageFormat, b.Tables, b.Files, output.Size(b.Bytes))
	}
	return errors.Join(w.Flush(), unreadable)
}

func newVerify(e *process.Env) *cobra.Command {
	var f backupFlags
	var id string
	cmd := f.subcommand(&cobra.Command{
		Use:     "verify LOCATION",
		Short:   "Check a backup's files without restoring it",
		Long:    "Read every file of a backup, and compare it with its checksum. The command needs no cluster, and changes nothing.",
		Example: "  korvet backup verify /mnt/backups",
		RunE:    func(cmd *cobra.Command, _ []string) error { return f.verify(cmd.Context(), e, id) },
	})

	cmd.Flags().StringVar(&id, "id", "", backupIDHelp)
	cmd.Flags().BoolVarP(&f.quiet, "quiet", "q", false, quietHelp)
	return cmd
}

func (f *backupFlags) verify(ctx context.Context, e *process.Env, id string) error {
	_, repo, err := f.open(ctx, e)
	if err != nil {
		return err
	}
	m, err := repo.Find(ctx, id)
	if err != nil {
		return err
	}

	copying, stop := f.showProgress(ctx, e)
	defer stop()
	damaged, err := repo.Verify(ctx, m, copying)
	if err == nil {
		err = f.printVerification(e, verification{m.Summary(), damaged})
	}
	if err != nil || len(damaged) == 0 {
		return err
	}
	return fmt.Errorf("backup %s has %s: delete each, and the next backup copies it again if the installation still has it",
		m.ID, output.Count(len(damaged), "damaged file"))
}

type verification struct {
	repository.Summary
	Damaged []*repository.Damage `json:"damaged"`
}

func (f *backupFlags) printVerification(e *process.Env, v verification) error {
	if f.json {
		return output.JSON(e.Out, v)
	}

	for _, damage := range v.Damaged {
		fmt.Fprintln(e.Out, damage)
	}
	if len(v.Damaged) == 0 && !f.quiet {
		fmt.Fprintf(e.Out, "Backup %s is whole: %s.\n", escape.Line(v.ID), backupContent(v.Summary))
	}
	return nil
}
