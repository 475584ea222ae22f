// Package textfile reads a stream of text as editors, shells and spreadsheets save it.
package textfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/korvet-io/korvet/internal/config/secretfile"
)

// signatureBytes is enough to recognize an encoding.
const signatureBytes = 4

const gzipSignature = "\x1f\x8b"

// Decode converts UTF-16 to UTF-8, removes a byte order mark, and turns CRLF and CR into LF. Other bytes are unchanged.
// It waits for the first bytes of in, unpacks gzip, and refuses input that is not text.
func Decode(in io.Reader) (io.Reader, error) {
	buffered, err := Unpack(in)
	if err != nil {
		return nil, err
	}
	start, err := buffered.Peek(signatureBytes)
	if err != nil && err != io.EOF {
		return nil, err
	}

	decoder := unicode.BOMOverride(transform.Nop)
	order, isUTF16 := secretfile.UTF16Order(start)
	switch {
	case secretfile.IsUTF32(start):
		return nil, errors.New("the input is in UTF-32: save it as UTF-8")
	case isUTF16:
		decoder = unicode.UTF16(order, unicode.UseBOM).NewDecoder()
	case IsBinary(start):
		return nil, errors.New("the input is a workbook, compressed or binary: unpack it, or save it as text")
	}
	return &lineFeeds{in: transform.NewReader(buffered, decoder)}, nil
}

// Unpack decompresses the input if it is gzip. It waits for a second byte only if the first may begin gzip's signature,
// so that a short first line is not held back.
func Unpack(in io.Reader) (*bufio.Reader, error) {
	buffered := bufio.NewReaderSize(in, 64<<10)
	for n := 1; n <= len(gzipSignature); n++ {
		start, err := buffered.Peek(n)
		switch {
		case err == io.EOF: // A terminal reports its end only once, so it must not be read again.
			return bufio.NewReader(bytes.NewReader(start)), nil
		case err != nil, string(start) != gzipSignature[:n]:
			return buffered, err
		}
	}

	unpacked, err := gzip.NewReader(buffered)
	if err != nil {
		return nil, explainGzip(err)
	}
	return bufio.NewReader(gzipReader{unpacked}), nil
}

type gzipReader struct{ in io.Reader }

func (g gzipReader) Read(p []byte) (int, error) {
	n, err := g.in.Read(p)
	return n, explainGzip(err)
}

func explainGzip(err error) error {
	if err == nil || err == io.EOF {
		return err
	}
	return fmt.Errorf("the compressed input is damaged or cut off: %w", err)
}

// IsBinary recognizes binary files and UTF-16 by a NUL or a signature at their start.
func IsBinary(start []byte) bool {
	signatures := []string{gzipSignature, "PK\x03\x04", "\x28\xb5\x2f\xfd", "\x89PNG", "%PDF", "\xd0\xcf\x11\xe0"}
	return bytes.IndexByte(start, 0) >= 0 ||
		slices.ContainsFunc(signatures, func(magic string) bool { return bytes.HasPrefix(start, []byte(magic)) })
}

// lineFeeds ends a line at its CR without waiting for the next byte, and drops that byte if it is an LF.
type lineFeeds struct {
	in      io.Reader
	afterCR bool
}

func (l *lineFeeds) Read(p []byte) (int, error) {
	n, err := l.in.Read(p)
	if !l.afterCR && bytes.IndexByte(p[:n], '\r') < 0 {
		return n, err
	}

	kept := p[:0]
	for _, c := range p[:n] {
		if c == '\r' {
			kept = append(kept, '\n')
		} else if c != '\n' || !l.afterCR {
			kept = append(kept, c)
		}
		l.afterCR = c == '\r'
	}
	return len(kept), err
}
