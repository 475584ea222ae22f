package redisproc

import (
	"fmt"
	"os"
	"strings"
)

// A hole is filled in place, because the disk may have no room for a copy of the file. Each failed attempt at a write
// can extend it, so most of its zeros stay, as the arguments of ECHO commands, and take no space.

const (
	// echoBytes bounds the memory that Redis needs to load one of these commands.
	echoBytes = 16 << 20
	// echoHeadBytes is the room for the text before such an argument.
	echoHeadBytes = 32
	// minAnnotationBytes is the length of an empty annotation.
	minAnnotationBytes = int64(len("#\r\n"))
)

// patch is text to write at an offset of a file.
type patch struct {
	at   int64
	text string
}

// filler returns the patches that turn a range of zeros into text without effect. A command must follow the range.
func filler(at, end int64) (patches []patch) {
	for end-at >= 2*echoHeadBytes {
		next := min(end, at+echoBytes)
		lineEnd := next - int64(len("\r\n"))
		head := fmt.Sprintf("*2\r\n$4\r\nECHO\r\n$%d\r\n", lineEnd-at-echoHeadBytes)
		padding := annotation(echoHeadBytes - int64(len(head)))
		patches = append(patches, patch{at, padding + head}, patch{lineEnd, "\r\n"})
		at = next
	}

	switch rest := end - at; {
	case rest >= minAnnotationBytes:
		patches = append(patches, patch{at, annotation(rest)})
	case rest > 0: // The next command begins earlier, with leading zeros in its number of arguments.
		patches = append(patches, patch{at, "*" + strings.Repeat("0", int(rest))})
	}
	return patches
}

// annotation returns a line of a length that Redis ignores.
func annotation(length int64) string {
	return "#" + strings.Repeat(" ", int(length-minAnnotationBytes)) + "\r\n"
}

// applyPatches changes a file and syncs it. It allocates all blocks first, so that a full disk does not stop it halfway.
func applyPatches(path string, patches []patch) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()

	for _, p := range patches {
		present := make([]byte, len(p.text))
		if _, err := f.ReadAt(present, p.at); err != nil {
			return err
		}
		if _, err := f.WriteAt(present, p.at); err != nil {
			return err
		}
	}

	for _, p := range patches {
		if _, err := f.WriteAt([]byte(p.text), p.at); err != nil {
			return err
		}
	}
	return f.Sync()
}
