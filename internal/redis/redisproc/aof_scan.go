package redisproc

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"regexp"
	"strconv"
)

// scanBuffer is the size in which an append-only file is read.
const scanBuffer = 256 << 10

// errMalformed is text that Redis does not write to an append-only file.
var errMalformed = errors.New("malformed command")

// commandScanner walks the commands of an append-only file. Unlike Redis, it checks the line end after each argument, and
// so notices an argument that ends in zeros.
type commandScanner struct {
	in     *bufio.Reader
	offset int64 // up to which the bytes are as expected
}

// scanCommands returns the length of the whole commands and transactions at the start of in, and the offset of the first
// unexpected byte or of the end. It fails only if reading does.
func scanCommands(in io.Reader) (intact, stopped int64, _ error) {
	s := commandScanner{in: bufio.NewReaderSize(in, scanBuffer)}
	for inTransaction := false; ; {
		name, err := s.command()
		switch {
		case errors.Is(err, errMalformed), errors.Is(err, io.EOF):
			return intact, s.offset, nil
		case err != nil:
			return 0, 0, err
		case name == multiCommand || name == execCommand:
			inTransaction = name == multiCommand
		}
		if !inTransaction {
			intact = s.offset
		}
	}
}

// resumesCommands reports whether in begins with a whole command that is not within a transaction.
func resumesCommands(in *bufio.Reader) (bool, error) {
	if next, _ := in.Peek(1); string(next) == "#" {
		return false, nil
	}

	s := commandScanner{in: in}
	for whole := 0; ; whole++ {
		name, err := s.command()
		switch {
		case errors.Is(err, errMalformed), errors.Is(err, io.EOF):
			return whole > 0, nil
		case err != nil:
			return false, err
		case name != otherCommand:
			return name == multiCommand, nil
		}
	}
}

// commandName distinguishes the commands that enclose a transaction.
type commandName int

const (
	otherCommand commandName = iota
	multiCommand
	execCommand
)

// command reads one command, or an annotation.
func (s *commandScanner) command() (name commandName, _ error) {
	if next, _ := s.in.Peek(1); string(next) == "#" {
		line, err := s.line()
		s.offset += int64(len(line))
		return otherCommand, err
	}
	arguments, err := s.length('*')
	if err == nil && arguments == 0 {
		err = errMalformed
	}
	for i := 0; err == nil && i < arguments; i++ {
		var size int
		size, err = s.length('$')
		if err != nil {
			break
		}
		if arguments == 1 {
			name = s.peekName(size)
		}
		err = s.skipArgument(size)
	}
	return name, err
}

func (s *commandScanner) peekName(size int) commandName {
	text, _ := s.in.Peek(min(size, len("MULTI")+1)) // skipArgument reports a short file
	switch {
	case bytes.EqualFold(text, []byte("MULTI")):
		return multiCommand
	case bytes.EqualFold(text, []byte("EXEC")):
		return execCommand
	}
	return otherCommand
}

// line returns the next line with its end, and does not advance the offset.
func (s *commandScanner) line() ([]byte, error) {
	line, err := s.in.ReadSlice('\n')
	switch {
	case errors.Is(err, bufio.ErrBufferFull), err == nil && !bytes.HasSuffix(line, []byte("\r\n")):
		return nil, errMalformed
	case err != nil:
		return nil, err
	}
	return line, nil
}

// length reads the line that announces a command's arguments or an argument's bytes.
func (s *commandScanner) length(kind byte) (int, error) {
	line, err := s.line()
	if err != nil {
		return 0, err
	}
	if line[0] != kind {
		return 0, errMalformed
	}
	n, err := strconv.ParseUint(string(line[1:len(line)-2]), 10, 31)
	if err != nil {
		return 0, errMalformed
	}
	s.offset += int64(len(line))
	return int(n), nil
}

func (s *commandScanner) skipArgument(size int) error {
	skipped, err := s.in.Discard(size)
	s.offset += int64(skipped)
	if err != nil {
		return err
	}
	end, err := s.in.Peek(2)
	if err != nil {
		return err
	}
	if string(end) != "\r\n" {
		return errMalformed
	}
	s.offset += 2
	_, err = s.in.Discard(2)
	return err
}

// commandStart matches a command up to the end of its name.
var commandStart = regexp.MustCompile(`\*[1-9][0-9]{0,9}\r\n\$[1-9][0-9]?\r\n[A-Za-z]{3,32}\r\n`)

// containsCommand reports whether in has a match of commandStart.
func containsCommand(in io.Reader) (bool, error) {
	const overlap = 64 // longer than a match
	r := bufio.NewReaderSize(in, scanBuffer)
	for {
		window, err := r.Peek(scanBuffer)
		switch {
		case commandStart.Match(window):
			return true, nil
		case errors.Is(err, io.EOF):
			return false, nil
		case err != nil:
			return false, err
		}
		_, _ = r.Discard(scanBuffer - overlap) // it is buffered
	}
}
