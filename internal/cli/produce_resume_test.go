package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

// lossyLink is a proxy that loses responses once the requests have used up a budget of bytes. The broker still gets the
// requests, so it stores records that the client never hears of.
type lossyLink struct{ budget atomic.Int64 }

type linkWriter func([]byte) (int, error)

func (w linkWriter) Write(p []byte) (int, error) { return w(p) }

func (l *lossyLink) serve(listener net.Listener, target string) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		go l.relay(client, target)
	}
}

func (l *lossyLink) relay(client net.Conn, target string) {
	defer func() { _ = client.Close() }()
	broker, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	defer func() { _ = broker.Close() }()

	responses := linkWriter(func(p []byte) (int, error) {
		if l.budget.Load() < 0 {
			return len(p), nil
		}
		return client.Write(p)
	})
	requests := linkWriter(func(p []byte) (int, error) {
		l.budget.Add(-int64(len(p)))
		return broker.Write(p)
	})
	go func() { _, _ = io.Copy(responses, broker) }()
	_, _ = io.Copy(requests, client)
}

// failsToProduce returns the option with which a failing command says that it can be continued.
func (s shell) failsToProduce(input, line, message string) string {
	s.t.Helper()
	var result struct{ Resume string }
	if err := json.Unmarshal([]byte(s.expect(input, line+" --json", exitError, message, "--resume")), &result); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = os.Remove(result.Resume) })
	return " --resume " + result.Resume
}

func (s shell) holdsExactly(topic string, values []string) {
	s.t.Helper()
	got := strings.Fields(s.expect("", "consume -e "+topic, exitOK))
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(values))) {
		s.t.Errorf("the %d records of %s are not the input's %d", len(got), topic, len(values))
	}
}

func TestResumingAfterLostResponsesStoresEachRecordOnce(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	s, _ := startShell(t, fmt.Sprint("--korvet.broker.advertised-port=", listener.Addr().(*net.TCPAddr).Port))
	var link lossyLink
	link.budget.Store(1 << 40)
	go link.serve(listener, s.address)
	s.expect("", "topics create t -p 4 -c max.message.bytes=2000", exitOK)

	var input strings.Builder
	var values []string
	for i := range 30_000 {
		values = append(values, fmt.Sprint(i%500)) // Equal records must not be taken for each other.
		fmt.Fprintf(&input, "%d:%[1]d\n", i%500)
	}
	line := "produce t -K :" + fileFlag(t, input.String())

	option := ""
	for range 2 {
		link.budget.Store(60_000)
		option = s.failsToProduce("", line+option+" --timeout 2s", "may or may not be stored")
	}
	link.budget.Store(1 << 40)
	s.expect("", line+option, exitOK)
	s.holdsExactly("t", values)
	s.expect("", "produce other"+option, exitUsage, "is for the topic t")
}

func TestResumingAfterOnePartitionsRefusalLeavesNoGap(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	s, _ := startShell(t)
	s.expect("", "topics create t -p 3 -c message.timestamp.after.max.ms=60000", exitOK)

	var input strings.Builder
	var values []string
	for i := range 3000 {
		values = append(values, fmt.Sprint(i))
		fmt.Fprintf(&input, `{"partition":%d,"value":"%d"}`+"\n", i%3, i)
	}

	bad := strings.Replace(input.String(), `"700"`, `"700","timestamp":9000000000000`, 1)
	option := s.failsToProduce(bad, "produce t --format json", "INVALID_TIMESTAMP")
	s.expect(input.String(), "produce t --format json"+option, exitOK)
	s.holdsExactly("t", values)
}
