package redisproc

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
)

// From version 7 on, Redis opens the file that follows a rewrite without O_APPEND. After a short write, it truncates
// the file but keeps its position, so it repeats the write behind a hole. That loses nothing, but Redis refuses to load
// the zeros. Redis does not count them either, so a later short write truncates as many bytes of commands: only the
// first hole of a file is harmless.

const (
	// sectorBytes divides the block size of every file system.
	sectorBytes = 512
	// pageBytes is the unit in which a power failure loses writes.
	pageBytes = 4096
	// holePrefix begins the name of an empty file in the data directory, which records an unconfirmed hole.
	holePrefix = "skipped-zeros-"
)

// UnconfirmedHoles returns the paths of the files that record skipped zeros which may have replaced writes.
func UnconfirmedHoles(dir string) []string { return filesWithPrefix(dir, holePrefix) }

// hole is a run of zeros between two whole commands, outside any transaction.
type hole struct {
	path      string
	at, end   int64
	confirmed bool // it is known to have replaced no write
}

// findHole returns the hole at an offset, or nil if a short write does not explain what is there. The offset must
// follow a whole command or transaction.
func findHole(dir string, f *os.File, at int64) (*hole, error) {
	in := bufio.NewReaderSize(readFrom(f, at), scanBuffer)
	length, err := skipZeros(in)
	if err != nil || length == 0 {
		return nil, err
	}
	next, _ := in.Peek(len(firstCommand)) // resumesCommands reports a failed read
	precedesFirstCommand := at == 0 && string(next) == firstCommand
	resumes, err := resumesCommands(in)
	if err != nil || !resumes {
		return nil, err
	}

	h := &hole{path: f.Name(), at: at, end: at + length}
	h.confirmed = precedesFirstCommand || loggedShortWrite(dir, length)
	if !h.confirmed && !h.looksLikeShortWrite() {
		return nil, nil
	}
	return h, nil
}

// looksLikeShortWrite reports whether a hole is too small to be a lost page, or reaches from within a page to the end
// of a block, where a full disk stops a write.
func (h *hole) looksLikeShortWrite() bool {
	small := h.end-h.at < pageBytes
	endsBlock := h.end%sectorBytes == 0
	return h.at%pageBytes != 0 && (small || endsBlock)
}

// loggedShortWrite reports whether Redis has logged a short write of a length. A missing line proves nothing: Redis
// logs one write error in 30 s, and to the same full disk.
func loggedShortWrite(dir string, length int64) bool {
	log, _ := os.ReadFile(filepath.Join(dir, logFile))
	return bytes.Contains(log, fmt.Appendf(nil, "the AOF file: (nwritten=%d,", length))
}

// skipZeros reads up to the next other byte or the end, and returns the number of zeros.
func skipZeros(in *bufio.Reader) (length int64, _ error) {
	for {
		window, err := in.Peek(in.Size())
		rest := bytes.TrimLeft(window, "\x00")
		skipped, _ := in.Discard(len(window) - len(rest)) // it is buffered
		length += int64(skipped)
		if len(rest) > 0 || errors.Is(err, io.EOF) {
			return length, nil
		}
		if err != nil {
			return 0, err
		}
	}
}

// repair makes Redis pass over the hole, and reports it.
func (h *hole) repair(dir string, log *slog.Logger) error {
	log = log.With("file", h.path, "at", h.at, "bytes", h.end-h.at)
	if h.confirmed {
		log.Info("skipping a hole that a full disk left in the append-only file of the child Redis: no write is lost")
		return applyPatches(h.path, filler(h.at, h.end))
	}

	log.Warn("skipping zeros between two commands in the append-only file of the child Redis: a full disk leaves " +
		"them without loss, but if the machine lost power or the disk filled up repeatedly, they may have replaced writes")
	err := writeFile(reportPath(dir, holePrefix, h.path), strings.NewReader(""))
	if err != nil && !diskIsFull(err) {
		return err
	}
	return applyPatches(h.path, filler(h.at, h.end))
}
