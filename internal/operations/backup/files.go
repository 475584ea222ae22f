package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/backup/repository"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
	"github.com/korvet-io/korvet/internal/storage/l0"
)

// fileCopier brings the files of a remote tier into a repository, in several passes.
type fileCopier struct {
	source   movestate.Place // zero without a remote tier
	planner  *tablecopy.Planner
	writer   *repository.Writer
	progress *tablecopy.Progress
	gone     map[string]bool // the files that an earlier pass could not read
	// lostHistory is a file of an earlier snapshot that the last pass lacked, or "".
	lostHistory string
}

func newFileCopier(source movestate.Place, w *repository.Writer, p *tablecopy.Progress) *fileCopier {
	planner := tablecopy.NewPlanner(source, source.Folder)
	return &fileCopier{source: source, planner: planner, writer: w, progress: p, gone: map[string]bool{}}
}

func (c *fileCopier) list(ctx context.Context) ([]tablecopy.File, error) {
	if c.source.Store == nil {
		return nil, nil
	}
	files, err := c.planner.List(ctx)
	return slices.DeleteFunc(files, isLeftOut), err
}

func (c *fileCopier) listSince(
	ctx context.Context, since map[string]int64,
) ([]tablecopy.File, map[string][]tablecopy.Version, error) {
	if c.source.Store == nil {
		return nil, nil, nil
	}
	files, versions, err := c.planner.ListSince(ctx, since)
	return slices.DeleteFunc(files, isLeftOut), versions, err
}

// isLeftOut selects the files that describe Redis. A recovery file that is later than the snapshot would bring back the
// offsets that a transaction has committed, without its records. The L0 collector starts over on every new server.
func isLeftOut(f tablecopy.File) bool {
	folder, _, _ := strings.Cut(f.Name, "/")
	return folder == recoveryfile.Folder || (folder == l0.Folder && !f.Constant)
}

// uncopied returns the files that the repository lacks and the source has, largest first.
func (c *fileCopier) uncopied(files []tablecopy.File) (uncopied []tablecopy.File) {
	for _, f := range files {
		if _, has := c.writer.Has(f); !has && !f.Missing {
			uncopied = append(uncopied, f)
		}
	}
	slices.SortFunc(uncopied, func(a, b tablecopy.File) int { return cmp.Compare(b.Size, a.Size) })
	return uncopied
}

func (c *fileCopier) roomFor(files []tablecopy.File) (bytes int64) {
	for _, f := range c.uncopied(files) {
		if c.writer.NeedsRoom(f) {
			bytes += f.Size
		}
	}
	return bytes
}

// copy copies what it can, and returns the files' entries. If a backup may need one that is gone, it returns errMovedOn.
func (c *fileCopier) copy(ctx context.Context, files []tablecopy.File) (entries []repository.File, _ error) {
	uncopied := c.uncopied(files)
	for _, f := range uncopied {
		c.progress.Expect(1, f.Size)
	}
	err := tablecopy.ForEach(ctx, uncopied, func(ctx context.Context, f tablecopy.File) error {
		err := c.writer.Copy(ctx, c.source, f)
		if errors.Is(err, tablecopy.ErrChanged) {
			return nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	c.lostHistory = ""
	for _, f := range files {
		entry, has := c.writer.Has(f)
		if has {
			entries = append(entries, entry)
			continue
		}

		// Another attempt cannot bring back an L0 object or a file of an earlier snapshot that was already gone.
		justDeleted := (f.Constant || f.History) && !c.gone[f.Name]
		if f.Needed || justDeleted {
			err = fmt.Errorf("%w: %q is missing", errMovedOn, c.source.Folder+f.Name)
		}
		if f.History {
			c.lostHistory = c.source.Folder + f.Name
		}
		c.gone[f.Name] = true
	}
	return entries, err
}
