// Package secretfile reads passwords, keys and certificates with a size limit, in UTF-8 or UTF-16.
package secretfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
)

// maxBytes keeps a wrong path, such as that of a device, from filling the memory.
const maxBytes = 4 << 20

// Read returns the content of a file, as ReadAll does.
func Read(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return ReadAll(path, file)
}

// ReadAll reads r to its end. It converts UTF-16, which Windows PowerShell writes, to UTF-8 and removes a byte order
// mark. Other bytes, such as those of a key store, are unchanged. name describes r in errors.
func ReadAll(name string, r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxBytes+1))
	if len(data) > maxBytes {
		return nil, fmt.Errorf("%s is larger than %dMB", name, maxBytes>>20)
	}
	if err != nil {
		return nil, err
	}
	if IsUTF32(data) {
		return nil, fmt.Errorf("%s is in UTF-32: save it as UTF-8", name)
	}
	if order, ok := UTF16Order(data); ok {
		data, err = unicode.UTF16(order, unicode.UseBOM).NewDecoder().Bytes(data)
		if err != nil {
			return nil, fmt.Errorf("decode %s as UTF-16: %w", name, err)
		}
		if bytes.ContainsRune(data, utf8.RuneError) {
			return nil, fmt.Errorf("%s starts as UTF-16 but continues in another encoding: save it as UTF-8", name)
		}
	}
	return bytes.TrimPrefix(data, []byte("\ufeff")), nil
}

// IsUTF32 recognizes UTF-32 by its byte order mark, which UTF16Order can mistake for that of UTF-16.
func IsUTF32(data []byte) bool {
	return bytes.HasPrefix(data, []byte("\xff\xfe\x00\x00")) || bytes.HasPrefix(data, []byte("\x00\x00\xfe\xff"))
}

// UTF16Order recognizes UTF-16 by its byte order mark, or else by two leading Latin characters.
func UTF16Order(data []byte) (order unicode.Endianness, ok bool) {
	latin := func(low, high int) bool {
		return len(data) >= 4 && data[high] == 0 && data[high+2] == 0 && data[low] != 0 && data[low+2] != 0
	}
	if bytes.HasPrefix(data, []byte("\xff\xfe")) || latin(0, 1) {
		return unicode.LittleEndian, true
	}
	return unicode.BigEndian, bytes.HasPrefix(data, []byte("\xfe\xff")) || latin(1, 0)
}

// ReadText returns the secret in a file, as Text does.
func ReadText(path string) (string, error) {
	data, err := Read(path)
	if err != nil {
		return "", err
	}
	return Text(data)
}

// Text removes the final line breaks that editors add to what ReadAll returned. An empty secret is an error, because
// it could switch a protection off.
func Text(data []byte) (string, error) {
	text := strings.TrimRight(string(data), "\r\n")
	if text == "" {
		return "", errors.New("the secret is empty")
	}
	return text, nil
}

// Rereadable reports whether path is a regular file. A pipe, such as /dev/stdin, yields its content only once.
func Rereadable(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
