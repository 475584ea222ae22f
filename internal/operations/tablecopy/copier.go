package tablecopy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
)

// errLacksChild is a manifest or list that cannot be translated, because a file in it was not copied.
var errLacksChild = errors.New("a file that it names is missing")

// CopyOptions adapt the copying of files to their source. All are optional.
type CopyOptions struct {
	// Check is given the checksum of each file as it was read. If it returns ErrChanged, the file counts as missing.
	Check func(name string, checksum uint32) error
	// Link gives the target a file that holds no paths, in place of a copy.
	Link func(name string) error
	// AllowGaps lets tables refer to data files that are missing.
	AllowGaps bool
}

// Copier writes a plan's files to the target, and reads each one back. It serves one run of a command, which may copy
// several plans, one after the other.
type Copier struct {
	Source, Target movestate.Place
	Progress       *Progress
	// CheckRun precedes each file, so that a run that was canceled or taken over stops uploading.
	CheckRun func(context.Context) error
	// CheckOwner precedes the deletions of Mirror. It must fail unless the whole target belongs to this run.
	CheckOwner func(context.Context) error
	CopyOptions

	// compared has the source's objstore.Object, by name, of the replaceable files that this run has verified.
	compared sync.Map
	// found has the names of the files that this run has found in the target, other than by a listing.
	found sync.Map
}

// Mirror copies what the target lacks of a plan, and deletes all else there, since the source may have erased it. A file
// that the source has lost is no error: see Plan.Missing.
func (c *Copier) Mirror(ctx context.Context, p *Plan) error {
	present, err := list(ctx, c.Target)
	if err != nil {
		return err
	}

	// Deleting comes first, because the target may be full.
	if err := c.CheckOwner(ctx); err != nil {
		return err
	}
	if err := prune(ctx, c.Target, present, p); err != nil {
		return err
	}
	return c.copyAll(ctx, p, present)
}

// CopyAgain writes one of a plan's files even if the target has it, so that it becomes the newest object there.
func (c *Copier) CopyAgain(ctx context.Context, p *Plan, name string) error {
	return c.copy(ctx, p, p.files[name], nil)
}

// copyAll goes through the files by role, so that a manifest or a list can record the new lengths of its files.
func (c *Copier) copyAll(ctx context.Context, p *Plan, present listing) error {
	err := ForEach(ctx, slices.Collect(maps.Values(p.files)), func(ctx context.Context, f *file) (err error) {
		if c.isVerified(f, present) {
			f.copied, err = c.exists(ctx, f.name)
		}
		return err
	})
	if err != nil {
		return err
	}

	var files, size int64
	for name, f := range p.files {
		f.size = present[name].Size
		if !f.copied {
			files++
			size += f.listed.Size
		}
	}
	c.Progress.Begin("copying", files, size)

	for role := range roleChain + 1 {
		err := ForEach(ctx, p.withRole(role), func(ctx context.Context, f *file) error {
			if f.copied {
				return nil
			}
			if err := c.CheckRun(ctx); err != nil {
				return err
			}

			defer c.Progress.Advance(1, f.listed.Size)
			return c.copyOrSkip(ctx, p, f, present)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// isVerified reports whether an earlier pass has read a file's copy back, and neither side has changed since.
func (c *Copier) isVerified(f *file, present listing) bool {
	existing, exists := present[f.name]
	if !exists || !existing.Modified.Before(present[string(movestate.Verified)].Modified) {
		return false
	}

	switch {
	case f.role == roleChain:
		return false
	case f.isReplaceable():
		compared, _ := c.compared.Load(f.name)
		return compared == f.listed
	}
	return f.role > roleData || existing.Size == f.listed.Size
}

// exists confirms a file that the target lists, once in a run. The listing may still show a canceled move's copy.
func (c *Copier) exists(ctx context.Context, name string) (bool, error) {
	if _, found := c.found.Load(name); found {
		return true, nil
	}

	_, err := c.Target.Store.Size(ctx, c.Target.Folder+name)
	if errors.Is(err, objstore.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}

	c.found.Store(name, true)
	return true, nil
}

// isReplaceable reports whether the source may get other content under a file's name.
func (f *file) isReplaceable() bool { return !f.isOfTable() && !strings.HasSuffix(f.name, ".l0") }

// copyOrSkip copies a file, unless the source has deleted or replaced it, or one that it names, during the pass.
func (c *Copier) copyOrSkip(ctx context.Context, p *Plan, f *file, present listing) error {
	err := c.copy(ctx, p, f, present)
	f.missing = errors.Is(err, ErrChanged)
	if f.missing || errors.Is(err, errLacksChild) {
		// An unverified copy must not outlast the pass, or the next one would trust it.
		c.found.Delete(f.name)
		err = c.Target.Store.Delete(ctx, []string{c.Target.Folder + f.name})
	}
	if err != nil {
		return fmt.Errorf("copy %s: %w", f.name, err)
	}

	if f.copied {
		c.found.Store(f.name, true)
	}
	if f.copied && f.isReplaceable() {
		c.compared.Store(f.name, f.listed)
	}
	return nil
}

// copy makes sure that the target has a file's translation.
func (c *Copier) copy(ctx context.Context, p *Plan, f *file, present listing) error {
	if c.Link != nil && f.role <= roleData {
		f.size = f.listed.Size
		f.copied = true
		return c.Link(f.name)
	}

	content, err := c.translate(ctx, p, f)
	if err != nil {
		return err
	}
	f.size = content.Size()

	sum, err := c.write(ctx, f, content, present)
	if err == nil {
		err = c.checkSource(ctx, f, sum)
	}
	f.copied = err == nil
	return err
}

// write stores content and reads it back, and returns its checksum. An interrupted run may have stored it already.
func (c *Copier) write(ctx context.Context, f *file, content content, present listing) (uint32, error) {
	if existing, exists := present[f.name]; exists && existing.Size == f.size && f.size > 0 {
		want, err := checksum(content)
		if err != nil {
			return 0, err
		}
		has, err := c.targetHas(ctx, f, want)
		if has || err != nil {
			return want, err
		}
	}

	_, want, err := Measure(stream(content), nil, func(body io.Reader) error {
		return c.Target.Store.Put(ctx, c.Target.Folder+f.name, body)
	})
	if err != nil {
		return 0, err
	}
	c.Progress.Wrote(f.size)

	has, err := c.targetHas(ctx, f, want)
	if err == nil && !has {
		err = errors.New("the target returns other bytes than were written")
	}
	return want, err
}

// checkSource applies CopyOptions.Check, given the checksum of a file's translation.
func (c *Copier) checkSource(ctx context.Context, f *file, sum uint32) (err error) {
	if c.Check == nil || f.role == roleChain {
		return nil
	}

	if f.role > roleData {
		sum, err = checksum(openObject(ctx, c.Source, f.sourceName(), f.listed.Size))
		if err != nil {
			return err
		}
	}
	return c.Check(f.sourceName(), sum)
}

func (c *Copier) targetHas(ctx context.Context, f *file, want uint32) (bool, error) {
	got, err := checksum(openObject(ctx, c.Target, f.name, f.size))
	if errors.Is(err, ErrChanged) {
		return false, nil
	}
	return err == nil && got == want, err
}

// translate returns a file's content for the target. That is in memory only if the file holds paths.
func (c *Copier) translate(ctx context.Context, p *Plan, f *file) (content, error) {
	original := openObject(ctx, c.Source, f.sourceName(), f.listed.Size)
	switch f.role {
	case roleStatistics, roleData:
		return original, nil
	case roleChain:
		return bytes.NewReader(f.content), nil
	case roleDeletes:
		var translated bytes.Buffer
		err := f.table.mappingOf(f.listed.Location).PositionDeletes(&translated, original, original.Size())
		return bytes.NewReader(translated.Bytes()), err
	}

	data, err := io.ReadAll(stream(original))
	if err != nil {
		return nil, err
	}
	translated, err := f.table.translateList(f.role, data, func(location string, role fileRole) (int64, error) {
		name, _ := f.table.nameOf(location) // the planner has checked it
		child := p.files[name]
		if child != nil && role == roleData && (child.waived || c.AllowGaps) {
			return 0, nil // The length of a data file does not change.
		}
		if child == nil || !child.copied {
			return 0, errLacksChild
		}
		return child.size, nil
	})
	return bytes.NewReader(translated), err
}
