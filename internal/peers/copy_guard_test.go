package peers

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/korvet-io/korvet/internal/redis/rdb"
)

// sendingConn is a connection that can only be read.
type sendingConn struct {
	net.Conn
	sent io.Reader
}

func (c sendingConn) Read(p []byte) (int, error) { return c.sent.Read(p) }

// passGuard returns what a Redis with format 10 receives of a primary's stream.
func passGuard(sent io.Reader) (string, error) {
	guard := guardCopy(sendingConn{sent: sent}, func(header rdb.Server) bool { return header.Format <= 10 })
	received, err := io.ReadAll(guard)
	return string(received), err
}

const fullResync = "+PONG\r\n+OK\r\n-ERR unknown option\r\n\n+FULLRESYNC id 7\r\n\n\n"

func TestOnlyACopyThatRedisCanLoadReachesIt(t *testing.T) {
	body := strings.Repeat("x", 10_000)
	lookalike := "*1\r\n$10009\r\nREDIS0014" + body
	for name, c := range map[string]struct{ passed, withheld string }{
		"a newer copy":             {fullResync, "$EOF:mark\r\nREDIS0014" + body},
		"a newer copy from a file": {fullResync, "$10009\r\nREDIS0014" + body},
		"a copy from Valkey":       {fullResync, "$EOF:mark\r\nVALKEY080" + body},
		"records after a copy":     {passed: fullResync + "$EOF:mark\r\nREDIS0010" + body + lookalike},
		"records without a copy":   {passed: "+PONG\r\n+CONTINUE id\r\n" + lookalike},
	} {
		stream := c.passed + c.withheld
		for _, sent := range []io.Reader{strings.NewReader(stream), iotest.OneByteReader(strings.NewReader(stream))} {
			received, err := passGuard(sent)
			if received != c.passed || errors.Is(err, errCopyRefused) != (c.withheld != "") {
				t.Errorf("%s: %d bytes passed, want %d: %v", name, len(received), len(c.passed), err)
			}
		}
	}
}

func FuzzTheGuardChangesNoByte(f *testing.F) {
	f.Add(fullResync + "$EOF:mark\r\nREDIS0010" + strings.Repeat("x", rdb.HeaderBytes))
	f.Fuzz(func(t *testing.T, sent string) {
		received, _ := passGuard(strings.NewReader(sent))
		if !strings.HasPrefix(sent, received) {
			t.Errorf("%q arrived as %q", sent, received)
		}
	})
}
