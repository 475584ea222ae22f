package redisio

import (
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

// pipeline is a connection to a server that the test plays. The server reads nothing by itself.
type pipeline struct {
	*netConn
	server   net.Conn
	outcomes []string
}

func withPipeline(t *testing.T, test func(*testing.T, *pipeline)) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		p := &pipeline{netConn: newNetConn(ours, time.Second), server: theirs}
		p.start(nil)
		defer p.Close(ErrConnClosed)
		test(t, p)
	})
}

func (p *pipeline) record(v resp.Value, err error) {
	switch {
	case errors.Is(err, ErrNotSent):
		v.Str = "not sent"
	case err != nil:
		v.Str = "unknown"
	}
	p.outcomes = append(p.outcomes, v.Str)
}

func (p *pipeline) send(requests ...string) {
	for _, request := range requests {
		Send(p, []byte(request), p.record)
		synctest.Wait()
	}
}

// receive returns up to limit bytes of one write.
func (p *pipeline) receive(limit int) string {
	b := make([]byte, limit)
	n, _ := p.server.Read(b)
	synctest.Wait()
	return string(b[:n])
}

func (p *pipeline) expect(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	if !slices.Equal(p.outcomes, want) {
		t.Errorf("outcomes %q, want %q", p.outcomes, want)
	}
}

func TestRequestsBehindABlockedWriteShareTheNextOne(t *testing.T) {
	withPipeline(t, func(t *testing.T, p *pipeline) {
		large := strings.Repeat("d", directBytes)
		p.send("a", "b", "c", large, "e")

		for _, want := range []string{"a", "bc", large, "e"} {
			if got := p.receive(2 * directBytes); got != want {
				t.Fatalf("received %.9q, want %.9q", got, want)
			}
		}
		io.WriteString(p.server, "+1\r\n+2\r\n+3\r\n+4\r\n+5\r\n")
		p.expect(t, "1", "2", "3", "4", "5")
	})
}

func TestOnlyRequestsThatCannotHaveArrivedCountAsNotSent(t *testing.T) {
	for name, fail := range map[string]func(*pipeline){
		"closed":       func(p *pipeline) { p.Close(ErrConnClosed) },
		"disconnected": func(p *pipeline) { p.server.Close() },
		"frozen":       func(*pipeline) { time.Sleep(time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			withPipeline(t, func(t *testing.T, p *pipeline) {
				p.send("whole", "shared", "cut")
				p.receive(len("whole"))
				p.receive(len("sharedcu"))
				p.send("queued")

				fail(p)
				synctest.Wait()
				p.send("late")

				p.expect(t, "unknown", "unknown", "not sent", "not sent", "not sent")
			})
		})
	}
}

func TestARequestIsNotLostWhileItIsBeingEncoded(t *testing.T) {
	withPipeline(t, func(t *testing.T, p *pipeline) {
		encoded := make(chan error)
		p.Send(func(io.Writer) error { return <-encoded }, valueReply{p.record})
		synctest.Wait()

		p.server.Close()
		p.expect(t)

		encoded <- io.ErrClosedPipe
		p.expect(t, "not sent")
	})
}

func TestALargeRequestTimesOutOnlyWithoutProgress(t *testing.T) {
	withPipeline(t, func(t *testing.T, p *pipeline) {
		p.send(string(make([]byte, 10*stepBytes)))
		for step := range 5 {
			time.Sleep(900 * time.Millisecond)
			p.receive(stepBytes)
			if !p.Alive() || !p.Transferring() {
				t.Fatalf("step %d: alive %v, transferring %v", step, p.Alive(), p.Transferring())
			}
		}

		time.Sleep(time.Second)
		p.expect(t, "not sent")
	})
}

func TestALargeReplyCountsAsATransferUntilItStalls(t *testing.T) {
	withPipeline(t, func(t *testing.T, p *pipeline) {
		p.send("request")
		p.receive(100)
		_, _ = p.server.Write(append([]byte("$9000000\r\n"), make([]byte, stepBytes)...))
		synctest.Wait()
		arriving := p.Transferring()

		time.Sleep(time.Second)
		if !arriving || p.Transferring() {
			t.Errorf("transferring is %v at first and %v after the timeout", arriving, p.Transferring())
		}
	})
}
