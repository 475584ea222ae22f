package redisconn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func FuzzASnapshotIsReadWholeOrFails(f *testing.F) {
	mark := strings.Repeat("m", endMarkBytes-1) + "!"
	f.Add("REDIS0010", uint8(0))
	f.Add(mark[:endMarkBytes-1], uint8(40))
	f.Add("$-5\r\n", uint8(3))

	read := func(reply io.Reader) ([]byte, error) {
		content, err := readSnapshot(reply)
		if err != nil {
			return nil, errors.New(err.Error())
		}
		return io.ReadAll(content)
	}
	f.Fuzz(func(t *testing.T, snapshot string, lost uint8) {
		_, _ = read(strings.NewReader(snapshot)) // It must not panic.
		if snapshot == "" || strings.Contains(snapshot, mark) {
			return
		}

		for _, reply := range []string{"\n\n$EOF:" + mark + "\r\n" + snapshot + mark, fmt.Sprintf("\n$%d\r\n%s", len(snapshot), snapshot)} {
			for _, r := range []io.Reader{strings.NewReader(reply + "later"), iotest.OneByteReader(strings.NewReader(reply))} {
				if got, err := read(r); string(got) != snapshot || err != nil {
					t.Errorf("%q gives %q, %v", reply, got, err)
				}
			}

			cut := reply[:max(0, len(reply)-1-int(lost))]
			if _, err := read(strings.NewReader(cut)); err == nil || errors.Is(err, io.EOF) {
				t.Errorf("%q gives %v", cut, err)
			}
		}
	})
}

func TestAClientThatFetchesASnapshotIsNoReplica(t *testing.T) {
	const info = "connected_slaves:3\nslave0:ip=10.0.0.2,port=0,state=online,offset=0,lag=0\n" +
		"slave1:ip=10.0.0.3,port=0,state=online,offset=14,lag=0\nslave2:ip=10.0.0.4,port=-1,state=online,offset=0,lag=0\n"
	if online, responding := countReplicas(ListReplicas(info)); online != 1 || responding != 1 {
		t.Errorf("%d are online and %d respond, want 1", online, responding)
	}
}

func TestSentinelDoesNotRememberAClientThatFetchesASnapshot(t *testing.T) {
	deployment := redistest.StartSentinel(t, redistest.Spec{Replicas: 1})
	primary := deployment.Primary("")
	primary.Do("CONFIG", "SET", "repl-diskless-sync", "yes")
	primary.Do("CONFIG", "SET", "repl-diskless-sync-delay", "600") // The client stays in the primary's list.

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		_, _ = FetchSnapshot(ctx, Options{Network: "tcp", Address: primary.Addr(), DialTimeout: time.Minute})
	}()
	redistest.Eventually(t, "the request for a snapshot", func() bool { return primary.Info("connected_slaves") == "2" })

	// After a reset, Sentinel learns all replicas from one reply of the primary.
	sentinel := deployment.Sentinels[0]
	sentinel.Do("SENTINEL", "RESET", redistest.MasterName)
	var known int
	redistest.Eventually(t, "Sentinel to read the list", func() bool {
		reply := sentinel.Do("SENTINEL", "REPLICAS", redistest.MasterName)
		replicas, _ := reply.ToArray()
		known = len(replicas)
		return known > 0
	})
	if known != 1 {
		t.Errorf("Sentinel knows %d replicas, want 1", known)
	}
}
