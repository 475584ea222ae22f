package cli

import (
	"context"
	"errors"
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/operations/backup/repository"
)

const backupIDHelp = "the backup's `id`, as 'korvet backup list' shows it (default the newest)"

func newBackupList(e *env) *cobra.Command {
	var f backupFlags
	return f.subcommand(&cobra.Command{
		Use:     "list LOCATION",
		Short:   "List the backups in a directory or bucket",
		Long:    "List the finished backups, oldest first. They share their table files, so their sizes do not add up.",
		Example: "  korvet backup list /mnt/backups",
		RunE:    func(cmd *cobra.Command, _ []string) error { return f.list(cmd.Context(), e) },
	})
}

func (f *backupFlags) list(ctx context.Context, e *env) error {
	_, repo, err := f.open(ctx, e)
	if err != nil {
		return err
	}
	ids, err := repo.IDs(ctx)
	if err != nil {
		return err
	}
	if len(ids) == 0 {
		e.warn(repo.Location + " holds no finished backup")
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
		return errors.Join(printJSON(e.out, backups), unreadable)
	}

	w := tabwriter.NewWriter(e.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "ID\tTIME\tCLUSTER\tSTORAGE FORMAT\tTABLES\tFILES\tSIZE")
	for _, b := range backups {
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%d\t%d\t%s\n", escape.Line(b.ID), when(b.Time.UnixMilli()), escape.Line(b.ClusterID),
			b.StorageFormat, b.Tables, b.Files, sizeText(b.Bytes))
	}
	return errors.Join(w.Flush(), unreadable)
}

func newBackupVerify(e *env) *cobra.Command {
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

func (f *backupFlags) verify(ctx context.Context, e *env, id string) error {
	_, repo, err := f.open(ctx, e)
	if err != nil {
		return err
	}
	m, err := repo.Find(ctx, id)
	if err != nil {
		return err
	}

	progress, stop := f.showProgress(ctx, e)
	defer stop()
	damaged, err := repo.Verify(ctx, m, progress)
	if err == nil {
		err = f.printVerification(e, verification{m.Summary(), damaged})
	}
	if err != nil || len(damaged) == 0 {
		return err
	}
	return fmt.Errorf("backup %s has %s: delete each, and the next backup copies it again if the installation still has it",
		m.ID, count(len(damaged), "damaged file"))
}

type verification struct {
	repository.Summary
	Damaged []*repository.Damage `json:"damaged"`
}

func (f *backupFlags) printVerification(e *env, v verification) error {
	if f.json {
		return printJSON(e.out, v)
	}

	for _, damage := range v.Damaged {
		fmt.Fprintln(e.out, damage)
	}
	if len(v.Damaged) == 0 && !f.quiet {
		fmt.Fprintf(e.out, "Backup %s is whole: %s.\n", escape.Line(v.ID), backupContent(v.Summary))
	}
	return nil
}
