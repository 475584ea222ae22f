package loader

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/input/rows"
)

// source is one input of korvet produce. A regular file can be read twice, and so is checked before it is sent.
type source struct {
	prefix string // of messages: the name, if there are several inputs
	in     io.Reader
	opened *os.File // nil for standard input

	file  *os.File    // nil unless the input is a regular file
	info  os.FileInfo // of file, before the check
	start int64       // standard input may have been read in part
	read  atomic.Int64

	survey *rows.Survey // of a CSV file for a typed table, once it is taken
}

type sources []*source

// openSources opens files by name, and standard input for "-".
func openSources(e *process.Env, names []string) (list sources, _ error) {
	for i, name := range names {
		if name == "-" && slices.Contains(names[:i], name) {
			e.Warn("standard input is named twice, and is read once")
			continue
		}
		s, err := openSource(e.In, name)
		if err != nil {
			list.close()
			return nil, fmt.Errorf("--file: %w", err)
		}

		if slices.ContainsFunc(list, func(other *source) bool { return os.SameFile(s.info, other.info) }) {
			e.Warn(name + " is named twice, so its records are sent twice")
		}
		if len(names) > 1 {
			s.prefix = name + ": "
		}
		list = append(list, s)
	}
	return list, nil
}

func openSource(stdin io.Reader, name string) (s *source, err error) {
	s = &source{in: stdin}
	if name != "-" {
		s.opened, err = os.Open(name)
		if err != nil {
			return nil, err
		}
		s.in = s.opened
	}

	file, isFile := s.in.(*os.File)
	if !isFile {
		return s, nil
	}
	info, err := file.Stat()
	if err == nil && info.IsDir() {
		sources{s}.close()
		return nil, fmt.Errorf("%s is a directory", name)
	}
	if err == nil && info.Mode().IsRegular() && info.Size() > 0 { // The files in /proc have contents, but no size.
		s.file = file
		s.info = info
		s.start, _ = file.Seek(0, io.SeekCurrent) // A regular file always has a position.
	}
	return s, nil
}

func (list sources) close() {
	for _, s := range list {
		if s.opened != nil {
			_ = s.opened.Close() // It was only read.
		}
	}
}

func (s *source) isFile() bool { return s.file != nil }

func (s *source) isStream() bool { return s.file == nil }

// rewind returns a reader of the input. A file ends where it did before the check, so that nothing unchecked is sent.
func (s *source) rewind() (io.Reader, error) {
	if s.isStream() {
		return s.in, nil
	}

	s.read.Store(s.start)
	_, err := s.file.Seek(s.start, io.SeekStart)
	return io.LimitReader(s, s.info.Size()-s.start), err
}

func (s *source) Read(p []byte) (int, error) {
	n, err := s.in.Read(p)
	s.read.Add(int64(n))
	return n, err
}

func (s *source) hasChanged() bool {
	if s.isStream() {
		return false
	}
	now, err := s.file.Stat()
	return err == nil && (now.Size() != s.info.Size() || !now.ModTime().Equal(s.info.ModTime()))
}

// shareRead says how much of a file has been read, or returns "" for a stream.
func (s *source) shareRead() string {
	if s.isStream() {
		return ""
	}
	return fmt.Sprintf(", %s%d%% of the file read", s.prefix, 100*s.read.Load()/s.info.Size())
}

// inputLine is where a record begins.
type inputLine struct {
	source *source
	line   int
}

func (l inputLine) String() string { return fmt.Sprintf("%sline %d", l.source.prefix, l.line) }

// interruptibly returns when read does or ctx ends, because reading standard input cannot be interrupted.
func interruptibly(ctx context.Context, read func() error) error {
	done := make(chan error, 1)
	go func() { done <- read() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return errInterrupted
	}
}
