package redisconn

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

const (
	// snapshotSilence is how long a server may send nothing. While it prepares a snapshot, it sends a line each second.
	snapshotSilence = 2 * time.Minute
	snapshotBuffer  = 256 << 10
	// endMarkBytes is the length of the random text that ends a snapshot of unknown length.
	endMarkBytes = 40
	// unreachablePort is announced in place of a replica's port. Sentinel remembers every replica that it finds in the
	// primary's list, even one that only fetches a snapshot, unless its port is not valid.
	unreachablePort = "-1"
)

// FetchSnapshot asks a server for its data as a replica would, but without the later writes. It returns once the
// snapshot's moment has passed. A refusal is a resp.Error.
func FetchSnapshot(ctx context.Context, o Options) (io.ReadCloser, error) {
	server, err := DialServer(ctx, o)
	if err != nil {
		return nil, err
	}

	defer context.AfterFunc(ctx, server.Close)()
	content, err := server.requestSnapshot(ctx)
	if err != nil {
		server.Close()
		return nil, fmt.Errorf("ask %s for a snapshot: %w", o.Address, err)
	}
	return struct {
		io.Reader
		io.Closer
	}{content, server.session.socket}, nil
}

func (s *Server) requestSnapshot(ctx context.Context) (io.Reader, error) {
	if _, err := s.Do(ctx, "REPLCONF", "capa", "eof", "rdb-only", "1"); err != nil {
		return nil, err
	}

	// A server that refuses the port can still send a snapshot, and the next request reports a broken connection.
	_, _ = s.Do(ctx, "REPLCONF", "listening-port", unreachablePort)

	// A server lets a request join a snapshot that it is writing for a replica, although that one is older.
	_, err := s.AwaitInfo(ctx, func(info string) bool { return InfoNumber(info, "rdb_bgsave_in_progress") == 0 })
	if err != nil {
		return nil, err
	}
	if _, err := s.session.conn.Write(resp.AppendCommand(nil, "SYNC")); err != nil {
		return nil, err
	}
	return readSnapshot(patientReader{s})
}

type patientReader struct{ server *Server }

func (r patientReader) Read(p []byte) (int, error) {
	_ = r.server.session.conn.SetReadDeadline(time.Now().Add(snapshotSilence)) // The read reports a closed connection.
	return r.server.session.conn.Read(p)
}

// readSnapshot reads the reply to SYNC up to the snapshot. That follows its length, or lies between two equal marks.
func readSnapshot(reply io.Reader) (io.Reader, error) {
	in := bufio.NewReaderSize(reply, snapshotBuffer)
	var header string
	for header == "" {
		line, err := in.ReadSlice('\n')
		if err != nil {
			return nil, err
		}
		header = strings.TrimSpace(string(line))
	}

	if refusal, refused := strings.CutPrefix(header, "-"); refused {
		return nil, resp.Error(refusal)
	}
	if mark, marked := strings.CutPrefix(header, "$EOF:"); marked && len(mark) == endMarkBytes {
		return &snapshotReader{in: in, mark: []byte(mark)}, nil
	}
	length, err := strconv.ParseInt(header[1:], 10, 64)
	if header[0] != '$' || err != nil || length <= 0 {
		return nil, resp.ErrProtocol
	}
	return &snapshotReader{in: in, left: length}, nil
}

// snapshotReader returns io.EOF only at the end of a whole snapshot.
type snapshotReader struct {
	in   *bufio.Reader
	mark []byte // nil if the length is known
	left int64  // the bytes that are known to precede the end
}

func (r *snapshotReader) Read(p []byte) (n int, err error) {
	if r.left == 0 && r.mark != nil {
		err = r.lookAhead()
	}
	if err == nil && r.left == 0 {
		return 0, io.EOF
	}

	if err == nil {
		n, err = r.in.Read(p[:min(int64(len(p)), r.left)])
		r.left -= int64(n)
	}
	if err != nil { // It is not wrapped, because uploads take both kinds of EOF for the end of their content.
		return n, fmt.Errorf("receive the snapshot: %v", err)
	}
	return n, nil
}

// lookAhead finds how many of the received bytes cannot be part of the mark.
func (r *snapshotReader) lookAhead() error {
	if _, err := r.in.Peek(endMarkBytes); err != nil {
		return err
	}

	received, _ := r.in.Peek(r.in.Buffered())
	r.left = int64(bytes.Index(received, r.mark))
	if r.left < 0 {
		r.left = int64(len(received) - endMarkBytes + 1)
	}
	return nil
}
