package peers

import (
	"bufio"
	"bytes"
	"errors"
	"net"

	"github.com/korvet-io/korvet/internal/redis/rdb"
)

var errCopyRefused = errors.New("redis could not load this copy")

// copyGuard is a follower's connection to the primary's Redis. Its Read fails before the first byte of a full copy that
// is not admitted.
//
// Redis asks for a full copy by itself whenever it cannot continue, and flushes its data before it looks at the copy's
// format. The guard reads that format from the stream, so it does not depend on what the primary reports.
//
// The primary answers the handshake with single lines, and sends empty ones while it prepares a copy. Then comes either
// "+CONTINUE" and commands, or a line that begins with "$" and the snapshot. A connection carries at most one snapshot.
type copyGuard struct {
	net.Conn
	admit func(header rdb.Server) bool

	in      *bufio.Reader
	line    []byte // checked, and not passed on yet
	decided bool   // everything after line may pass
}

func guardCopy(primary net.Conn, admit func(header rdb.Server) bool) *copyGuard {
	return &copyGuard{Conn: primary, admit: admit, in: bufio.NewReader(primary)}
}

func (g *copyGuard) Read(p []byte) (int, error) {
	if len(g.line) == 0 && g.decided {
		return g.in.Read(p) // Large reads bypass the buffer once it is empty.
	}

	if len(g.line) == 0 {
		if err := g.checkLine(); err != nil {
			return 0, err
		}
	}
	n := copy(p, g.line)
	g.line = g.line[n:]
	return n, nil
}

// checkLine reads the next line of the handshake.
func (g *copyGuard) checkLine() error {
	line, err := g.in.ReadSlice('\n')
	if err != nil {
		return err
	}
	line = bytes.Clone(line) // Peek may move the buffer's content.

	beginsCopy := line[0] == '$'
	if beginsCopy {
		head, err := g.in.Peek(rdb.HeaderBytes)
		if err != nil {
			return err
		}
		if !g.admit(rdb.ParseHeader(head)) {
			return errCopyRefused
		}
	}

	g.line = line
	g.decided = beginsCopy || bytes.HasPrefix(line, []byte("+CONTINUE"))
	return nil
}
