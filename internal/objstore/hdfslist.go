//go:build !noclouds

package objstore

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/objstore/hadoop"
)

// hdfsPage is how many entries a name node returns at once by default.
const hdfsPage = 1000

func isUnfinished(location string) bool {
	return strings.HasPrefix(baseName(location), hadoop.TempPrefix)
}

// listedAfter is the order of a name node's listings. Java's bytes are signed, so ASCII comes last.
func listedAfter(name, other string) bool {
	signed := func(a, b byte) int { return int(int8(a)) - int(int8(b)) }
	return slices.CompareFunc([]byte(name), []byte(other), signed) > 0
}

// entries visits the entries of a directory. A missing directory has none.
func (h *hdfsStore) entries(ctx context.Context, folder string, visit func(fs.FileInfo) error) error {
	var last string // Another attempt continues after this name.
	var stopped error
	err := h.do(ctx, "list", folder, func(s *hadoop.Session, name string) error {
		dir, err := s.Open(name)
		if err != nil || !dir.Stat().IsDir() {
			return err
		}

		for {
			page, err := dir.Readdir(hdfsPage)
			if err != nil && err != io.EOF { // The EOF of a broken connection is wrapped.
				return err
			}
			for _, info := range page {
				if stopped == nil && listedAfter(info.Name(), last) {
					last = info.Name()
					stopped = visit(info)
				}
			}
			if stopped != nil || len(page) < hdfsPage {
				return nil
			}
		}
	})
	if err == nil || errors.Is(err, ErrNotFound) {
		return stopped
	}
	return err
}

// walk visits the files below a folder. The directory of an unfinished write counts as one file.
func (h *hdfsStore) walk(ctx context.Context, folder string, each func(Object) error) error {
	return h.entries(ctx, folder, func(info fs.FileInfo) error {
		location := strings.TrimRight(folder, "/") + "/" + info.Name()
		if info.IsDir() && !isUnfinished(location) {
			return h.walk(ctx, location, each)
		}
		return each(Object{Location: location, Size: info.Size(), Modified: info.ModTime()})
	})
}

func (h *hdfsStore) List(ctx context.Context, folder string, each func(Object) error) error {
	return h.walk(ctx, folder, func(o Object) error {
		if isUnfinished(o.Location) && time.Since(o.Modified) < abandonedAfter {
			return nil
		}
		return each(o)
	})
}

func (h *hdfsStore) Folders(ctx context.Context, folder string) (names []string, err error) {
	err = h.entries(ctx, folder, func(info fs.FileInfo) error {
		if info.IsDir() && !isUnfinished(info.Name()) {
			names = append(names, info.Name())
		}
		return nil
	})
	slices.Sort(names)
	return names, err
}

func (h *hdfsStore) removeUnfinished(ctx context.Context, folder string) error {
	return h.walk(ctx, folder, func(o Object) error {
		if !isUnfinished(o.Location) {
			return nil
		}
		return h.Delete(ctx, []string{o.Location})
	})
}

func (h *hdfsStore) leftovers(ctx context.Context, folder string, period Period) (l Leftovers, err error) {
	err = h.walk(ctx, folder, func(o Object) error {
		if isUnfinished(o.Location) && o.Modified.Before(period.WrittenBefore) {
			l.Unfinished++
		}
		return nil
	})
	if err != nil {
		return l, err
	}

	err = h.do(ctx, "list the snapshots of", folder, func(s *hadoop.Session, name string) error {
		taken, err := s.SnapshotsOf(name)
		tooLate := func(at time.Time) bool { return !period.DeletedBy.IsZero() && at.After(period.DeletedBy) }
		l.Snapshots = len(slices.DeleteFunc(taken, tooLate))
		return err
	})
	return l, err
}
