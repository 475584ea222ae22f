package rdb

import (
	"bytes"
	"testing"
)

func redis(version string, f Format) Server { return Server{Release{Version: version}, f} }
func valkey(version string, f Format) Server {
	return Server{Release{Valkey: true, Version: version}, f}
}

func TestWhichServerCopiesFromWhich(t *testing.T) {
	rows := []struct {
		server Server
		from   string // a mark for each row as the primary
	}{
		{redis("7.0.15", 10), "x-----x"},
		{redis("7.2.4", 11), "xx-x-xx"},
		{redis("8.8.0", 14), "xxxx-xx"},
		{valkey("8.1.0", 11), "xx-x-xx"},
		{valkey("9.0.3", 80), "xx-xxxx"},
		{valkey("9.1.0", 80), "xx-xxxx"},
		{Server{}, "xxxxxxx"},
	}
	for _, follower := range rows {
		for i, primary := range rows {
			got := follower.server.CopiesFrom(primary.server)
			if got != (follower.from[i] == 'x') {
				t.Errorf("%v copies from %v: %v", follower.server, primary.server, got)
			}
		}
	}
}

func TestAHeaderNamesItsFormatAndWriter(t *testing.T) {
	for head, want := range map[string]Server{
		"REDIS0010\xfa\x09redis-ver\x067.0.15\xfa": redis("7.0.15", 10),
		"REDIS0011\xfa\x0avalkey-ver\x059.1.0\xfa": valkey("9.1.0", 11),
		"VALKEY080\xfa\x0avalkey-ver\x059.1.0":     valkey("9.1.0", 80),
		"REDIS0014\xfa\x09redis-ver\x058.8":        {Format: 14},
		"REDIS0014\xfa\x09redis-ver\x028\n":        {Format: 14},
		"REDIS00":                                  {},
		"*2\r\n$6\r\nSELECT\r\n":                   {},
	} {
		if got := ParseHeader([]byte(head)); got != want {
			t.Errorf("%q: %#v, want %#v", head, got, want)
		}
	}
}

func FuzzHeadersAndDumps(f *testing.F) {
	f.Add([]byte("REDIS0010\xfa\x09redis-ver\x067.0.15\xfa"))
	f.Add([]byte("VALKEY080\xfa\x0avalkey-ver\xff"))
	f.Fuzz(func(t *testing.T, input []byte) {
		s := ParseHeader(input)
		if s.Format < 0 || DumpFormat(input) < 0 || !bytes.Contains(input, []byte(s.Version)) {
			t.Errorf("%q: %#v", input, s)
		}
	})
}
