package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/iotest"
)

// sealed ends a snapshot's data with the opcode and the checksum.
func sealed(data []byte) []byte {
	data = append(slices.Clone(data), 0xff)
	c := NewChecker()
	_, _ = c.Write(data)
	return binary.LittleEndian.AppendUint64(data, c.crc)
}

func TestLengthFindsTheEndWhateverTheChecksumIs(t *testing.T) {
	endsWithZero := 0
	for i := range 2000 {
		snapshot := sealed(fmt.Appendf(nil, "REDIS0009 %d \xff", i))
		if snapshot[len(snapshot)-1] == 0 {
			endsWithZero++
		}
		for _, rest := range []string{"", "*2\r\n"} {
			got, err := Length(iotest.HalfReader(bytes.NewReader(append(snapshot, rest...))))
			if got != int64(len(snapshot)) || err != nil {
				t.Fatalf("%q before %q: %d, %v", snapshot, rest, got, err)
			}
		}
		if got, err := Length(bytes.NewReader(snapshot[:len(snapshot)-2])); !errors.Is(err, ErrNoEnd) {
			t.Fatalf("%q without its end: %d, %v", snapshot, got, err)
		}
	}
	if endsWithZero == 0 {
		t.Error("no checksum ended with a zero")
	}
}

func FuzzLength(f *testing.F) {
	f.Add(sealed([]byte("REDIS0009")))
	f.Fuzz(func(t *testing.T, content []byte) {
		length, err := Length(bytes.NewReader(content))
		if err == nil && !bytes.Equal(sealed(content[:length-9]), content[:length]) {
			t.Errorf("%q has no snapshot of %d bytes", content, length)
		}
	})
}
