package audit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
)

// file appends JSON lines to whichever file has its path. It is not safe for concurrent use, but several processes can
// share a path, because each line is one write in append mode.
type file struct {
	path      string
	mayCreate bool

	handle    *os.File
	opened    os.FileInfo
	isMidLine bool // the last write ended inside its line
}

// open keeps the previous handle if it fails.
func (f *file) open() error {
	flags := os.O_WRONLY | os.O_APPEND
	if f.mayCreate {
		flags |= os.O_CREATE
	}
	handle, err := os.OpenFile(f.path, flags, 0o600)
	if err != nil {
		return err
	}
	opened, err := handle.Stat()
	if err != nil {
		_ = handle.Close() // Nothing was written.
		return err
	}

	f.close()
	f.handle = handle
	f.opened = opened
	return nil
}

func (f *file) close() {
	if f.handle != nil {
		_ = f.handle.Close() // Each write has reported its own error.
	}
}

// append reopens the path if the file was renamed or removed, so that a rotation needs no signal.
func (f *file) append(e Entry) error {
	if current, err := os.Stat(f.path); err != nil || !os.SameFile(current, f.opened) {
		if err := f.open(); err != nil {
			return err
		}
	}

	line := e.encode()
	if f.isMidLine {
		line = append([]byte{'\n'}, line...)
	}
	n, err := f.handle.Write(line)
	if n > 0 {
		f.isMidLine = line[n-1] != '\n'
	}
	return err
}

// encode returns the entry as a line of JSON.
func (e Entry) encode() []byte {
	e.Time = e.Time.UTC()
	var line bytes.Buffer
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(e) // Texts and a time of this era always encode.
	return line.Bytes()
}

// String returns the entry as a Log writes it to a file, without the newline.
func (e Entry) String() string { return string(bytes.TrimSpace(e.cleaned().encode())) }

// AppendTo adds an entry to the file of a broker on this machine. It does not create the file, which would then belong
// to the wrong user.
func AppendTo(path string, e Entry) error {
	f := file{path: path}
	defer f.close()
	if err := f.append(e.cleaned()); err != nil {
		return fmt.Errorf("append to the audit file: %w", err)
	}
	return nil
}
