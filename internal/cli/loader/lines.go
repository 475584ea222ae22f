package loader

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/korvet-io/korvet/internal/input/textfile"
)

// readLines unpacks gzip and decodes the input by its byte order mark. Otherwise it leaves the bytes as they are.
func readLines(in io.Reader, checkSize func(int) error, each func(line int, text []byte) error) error {
	buffered, err := textfile.Unpack(in)
	if err != nil {
		return err
	}
	first, err := buffered.Peek(1) // waiting for three bytes would hold back a short first line
	if err == io.EOF {
		return nil
	} else if err != nil {
		return err
	}
	in = buffered
	if first[0] >= 0xef { // it may begin a byte order mark
		in = transform.NewReader(in, unicode.BOMOverride(transform.Nop))
	}
	scanner := bufio.NewScanner(in)
	scanner.Buffer(make([]byte, 64<<10), math.MaxInt)
	scanner.Split(lineSplitter(checkSize))
	line := 1
	for ; scanner.Scan() && scanner.Err() == nil; line++ { // after a read error, the last line is incomplete
		if line == 1 && textfile.IsBinary(scanner.Bytes()) {
			return errors.New("the input is compressed, binary, or UTF-16 without a byte order mark: " +
				"convert it to UTF-8 text, or send it as one record with --format raw")
		}
		if err := each(line, scanner.Bytes()); err != nil {
			return err
		}
	}
	if err := scanner.Err(); err != nil {
		return fmt.Errorf("line %d: %w", line, err)
	}
	return nil
}

// lineSplitter splits at LF or CRLF, and at CR in an input that has no LF in its first ordinaryRecordBytes.
func lineSplitter(checkSize func(int) error) bufio.SplitFunc {
	end := byte('\n')
	first := true
	searched := 0 // Searching a long line from its start after each read would take quadratic time.
	searchedForCR := 0
	return func(data []byte, atEOF bool) (int, []byte, error) {
		at := bytes.IndexByte(data[searched:], end)
		if at < 0 && first && len(data) > 0 && (atEOF || len(data) >= ordinaryRecordBytes) {
			last := len(data) - 1 // A final CR may begin a CRLF.
			if bytes.IndexByte(data[searchedForCR:last], '\r') >= 0 {
				end = '\r'
				searched = 0
				at = bytes.IndexByte(data, end)
			}
			searchedForCR = last
		}

		length := len(data)
		if at >= 0 {
			length = searched + at
		}
		incomplete := at < 0 && !atEOF
		if err := checkSize(length); err != nil || incomplete || len(data) == 0 {
			searched = length
			return 0, nil, err
		}

		first = false
		searched = 0
		return min(length+1, len(data)), bytes.TrimSuffix(data[:length], []byte("\r")), nil
	}
}
