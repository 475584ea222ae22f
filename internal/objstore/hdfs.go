//go:build !noclouds

package objstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"sync"

	"github.com/colinmarc/hdfs/v2"

	"github.com/korvet-io/korvet/internal/objstore/hadoop"
)

// hdfsStore serves the hdfs:// locations of one name service. Their paths are not percent-encoded.
type hdfsStore struct {
	cluster *hadoop.Cluster
	origin  string // hdfs://authority
	root    string // the directory that was opened
}

func openHDFS(location string, o HDFS) (Store, error) {
	_, rest, _ := strings.Cut(location, "://")
	authority, dir, _ := strings.Cut(rest, "/")
	cluster, err := hadoop.Open(authority, hadoop.Options(o))
	if err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	return &hdfsStore{cluster: cluster, origin: "hdfs://" + authority, root: "/" + strings.Trim(dir, "/")}, nil
}

func (h *hdfsStore) makePrivate() { h.cluster.MakePrivate() }

// at calls do with the path of a location, and wraps the error.
func (h *hdfsStore) at(verb, location string, do func(name string) error) error {
	name, inside := strings.CutPrefix(location, h.origin+"/")
	name = strings.TrimRight(name, "/")
	switch {
	case !inside:
		return wrap(verb, location, fmt.Errorf("the location is outside %s", h.origin))
	case strings.Contains(name, ":") || !fs.ValidPath(name):
		return wrap(verb, location, errors.New("a path in HDFS cannot have a colon, //, or . or .. as a name"))
	}
	return wrap(verb, location, do("/"+name))
}

// do is at with a session. The operation may be repeated.
func (h *hdfsStore) do(ctx context.Context, verb, location string, operation func(*hadoop.Session, string) error) error {
	return h.at(verb, location, func(name string) error {
		return h.cluster.Do(ctx, func(s *hadoop.Session) error { return operation(s, name) })
	})
}

func (h *hdfsStore) check(ctx context.Context, _ string) error {
	err := wrap("write to", h.origin+h.root, h.cluster.CheckDirectory(ctx, h.root))
	if errors.Is(err, hadoop.ErrNoNameNode) || errors.Is(err, hadoop.ErrErasureCoded) || errors.Is(err, fs.ErrInvalid) {
		return fmt.Errorf("%w: %w", ErrUnsuitable, err)
	}
	return err
}

func (h *hdfsStore) Put(ctx context.Context, location string, body io.Reader) error {
	return h.at("write", location, func(name string) error { return h.cluster.Put(ctx, name, &contextReader{ctx, body}) })
}

func (h *hdfsStore) PutIfAbsent(ctx context.Context, location string, body []byte) error {
	return h.at("write", location, func(name string) error { return h.cluster.PutIfAbsent(ctx, name, body) })
}

// openAt opens a file for a range. The file needs no closing, because releasing the session closes its sockets.
func openAt(s *hadoop.Session, name string, off, length int64) (*hdfs.FileReader, error) {
	file, err := s.Open(name)
	switch {
	case err != nil:
		return nil, err
	case file.Stat().IsDir():
		return nil, fs.ErrNotExist
	case off < 0 || length > file.Stat().Size()-off:
		return nil, hadoop.Final(ErrShort)
	}

	_, err = file.Seek(off, io.SeekStart)
	return file, err
}

func hdfsStatus(info fs.FileInfo) *hdfs.FileStatus { return info.Sys().(*hdfs.FileStatus) }

func (h *hdfsStore) ReadRange(ctx context.Context, location string, p []byte, off int64) error {
	return h.do(ctx, "read", location, func(s *hadoop.Session, name string) error {
		file, err := openAt(s, name, off, int64(len(p)))
		if err == nil {
			_, err = io.ReadFull(file, p)
		}
		return err
	})
}

func (h *hdfsStore) OpenRange(ctx context.Context, location string, off, length int64) (body io.ReadCloser, err error) {
	err = h.at("read", location, func(name string) error {
		var file *hdfs.FileReader
		session, err := h.cluster.Hold(ctx, func(s *hadoop.Session) (err error) {
			file, err = openAt(s, name, off, length)
			return err
		})
		if err != nil {
			return err
		}

		body = stream{io.LimitReader(file, length), sync.OnceValue(func() error {
			session.Release()
			return nil
		})}
		return nil
	})
	return body, err
}

func (h *hdfsStore) Read(ctx context.Context, location string) (data []byte, err error) {
	err = h.do(ctx, "read", location, func(s *hadoop.Session, name string) error {
		file, err := openAt(s, name, 0, 0)
		if err != nil {
			return err
		}
		if file.Stat().Size() > maxSmall {
			return hadoop.Final(errTooLarge)
		}

		data = make([]byte, file.Stat().Size())
		if _, err := io.ReadFull(file, data); err != nil {
			return err
		}

		// The size and the blocks come from two requests, so they could belong to different files.
		now, err := s.Stat(name)
		if err == nil && hdfsStatus(now).GetFileId() != hdfsStatus(file.Stat()).GetFileId() {
			return errors.New("the file was replaced while it was read")
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return data, nil
}

func (h *hdfsStore) Size(ctx context.Context, location string) (size int64, err error) {
	err = h.do(ctx, "read", location, func(s *hadoop.Session, name string) error {
		file, err := openAt(s, name, 0, 0)
		if err == nil {
			size = file.Stat().Size()
		}
		return err
	})
	return size, err
}

func (h *hdfsStore) Clear(ctx context.Context, folder string) error {
	return h.remove(ctx, folder, (*hadoop.Session).RemoveAll)
}

func (h *hdfsStore) Delete(ctx context.Context, locations []string) error {
	var failures Failures
	for _, location := range locations {
		remove := (*hadoop.Session).Remove
		if isUnfinished(location) { // It may be a directory.
			remove = (*hadoop.Session).RemoveAll
		}

		err := h.remove(ctx, location, remove)
		failures.Add(err)
		if errors.Is(err, hadoop.ErrNoneActive) { // Every other object would wait as long.
			break
		}
	}
	return failures.Err()
}

func (h *hdfsStore) remove(ctx context.Context, location string, remove func(*hadoop.Session, string) error) error {
	err := h.do(ctx, "delete", location, remove)
	switch {
	case errors.Is(err, ErrNotFound):
		return nil
	case errors.Is(err, ErrDenied):
		return undeletable(err)
	}
	return err
}
