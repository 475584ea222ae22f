package redisstream

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

func (b *fixture) readStatuses(keys ...Keys) []PartitionStatus {
	b.Helper()
	all, err := b.localStore.ReadStatuses(b.Context(), keys)
	if err != nil {
		b.Fatalf("read statuses: %v", err)
	}
	return all
}

// calls returns how often Redis ran a command.
func (b *fixture) calls(command string) string {
	b.Helper()
	for line := range strings.Lines(b.text("INFO", "commandstats")) {
		if stats, ok := strings.CutPrefix(line, "cmdstat_"+command+":calls="); ok {
			n, _, _ := strings.Cut(stats, ",")
			return n
		}
	}
	return "0"
}

func TestBatchedAndSingleStatusAgree(t *testing.T) {
	b, token, ms := filled(t, 5)
	b.roll(incarnationOne, 0)
	b.mustSend(appendAt(token, ms+1, 5, values(3)))
	b.trim(incarnationOne, 6)
	g := b.readStatuses(b.keys)[0]
	if g.Err != nil {
		t.Fatal(g.Err)
	}
	want := b.readStatus()
	want.Now = g.Now  // only ReadStatuses reads the time
	want.leader = nil // and only ReadStatus the leader's state
	if !reflect.DeepEqual(g, want) {
		t.Errorf("batched status %+v, single status %+v", g, want)
	}
	if g.First != (ID{ms + 1, 6}) || g.Last != (ID{ms + 1, 7}) || g.Length != 2 || g.Now < ms {
		t.Errorf("open stream %v to %v, %d entries, now %d", g.First, g.Last, g.Length, g.Now)
	}
}

func TestBatchedStatusOfEmptyAndMissingPartitions(t *testing.T) {
	b := newFixture(t)
	b.mustFence(nil)
	all := b.readStatuses(b.keys, NewKeys("korvet", "none", 0))
	if g := all[0]; g.Err != nil || !g.Exists || g.TopicID != incarnationOne || g.Length != 0 || g.First != (ID{}) ||
		g.LastSeq != BeforeFirst {
		t.Errorf("empty: %+v", g)
	}
	if g := all[1]; g.Err != nil || g.Exists || g.TopicID != "" || g.LastSeq != BeforeFirst {
		t.Errorf("not there: %+v", g)
	}
}

func TestBrokenPartitionDoesNotAffectOtherStatuses(t *testing.T) {
	b, _, _ := filled(t, 5)
	broken := NewKeys("korvet", "broken", 0)
	b.Do("SET", broken.Leader, "not a hash")
	bad := NewKeys("korvet", "bad", 0)
	b.Do("HSET", bad.Segments, "s:x", "sealed")
	all := b.readStatuses(broken, bad, b.keys)
	if all[0].Err == nil || all[1].Err == nil || all[2].Err != nil || all[2].Length != 5 {
		t.Errorf("statuses %+v", all)
	}
}

func TestStatusTouchesNoSealedSegment(t *testing.T) {
	b, token, ms := filled(t, 5)
	b.roll(incarnationOne, 0)
	b.mustSend(appendAt(token, ms+1, 5, values(1)))
	b.Do("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu") // OBJECT FREQ counts every access
	before := b.text("OBJECT", "FREQ", b.keys.Segment(0))
	for range 50 {
		b.readStatuses(b.keys)
	}
	if after := b.text("OBJECT", "FREQ", b.keys.Segment(0)); after != before {
		t.Errorf("accesses of the sealed segment rose from %s to %s", before, after)
	}
}

func TestStatusReadsEachStreamOnce(t *testing.T) {
	b := newFixture(t)
	keys := make([]Keys, 10_000)
	for i := range keys {
		keys[i] = NewKeys("korvet", "t", int32(i))
	}
	b.Do("CONFIG", "RESETSTAT")
	if n := len(b.readStatuses(keys...)); n != len(keys) {
		t.Fatalf("%d statuses", n)
	}
	// The name in Redis 6.2, and in later versions.
	if n := []string{b.calls("xinfo"), b.calls("xinfo|stream")}; !slices.Contains(n, fmt.Sprint(len(keys))) {
		t.Errorf("%s XINFO calls for %d partitions", n, len(keys))
	}
	for _, command := range []string{"eval", "evalsha", "xrange"} { // Lua would copy each value several times
		if n := b.calls(command); n != "0" {
			t.Errorf("%s: %s calls", command, n)
		}
	}
}

func TestStatusReadDuringARollIsRejected(t *testing.T) {
	text := func(s string) resp.Value { return resp.Value{Kind: '$', Str: s} }
	list := func(v ...resp.Value) resp.Value { return resp.Value{Kind: '*', Elems: v} }
	now := list(text("1"), text("0"))
	leader := list(text("a"), text("1/b"), text("0"), text("token"), text(""), text(""))
	answers := []resp.Value{
		text("1"), leader, text("5-4"), list(), list(text("open"), text("2")), list(), now,
		{Kind: ':', Int: 1}, {Kind: ':', Int: 3},
	}
	if g := parseStatus(&streamQuery{}, answers); !errors.Is(g.Err, ErrRolled) {
		t.Errorf("status with segment 1's number and segment 2's registry: %+v", g)
	}
	answers[0] = text("2")
	if g := parseStatus(&streamQuery{}, answers); g.Err != nil || g.Open != 2 || !g.HasRewrite || g.Dictionaries != 3 || g.Now != 1000 {
		t.Errorf("status of one segment: %+v", g)
	}
}

// FuzzStatus parses arbitrary bytes as the replies for one partition's status.
func FuzzStatus(f *testing.F) {
	leader := "$-1\r\n*3\r\n$1\r\na\r\n$3\r\n1/b\r\n$1\r\n0\r\n$3\r\n5-4\r\n"
	entry := "*2\r\n$3\r\n5-4\r\n*2\r\n$5\r\nvalue\r\n$1\r\nv\r\n"
	stream := "*8\r\n$6\r\nlength\r\n:1\r\n$17\r\nlast-generated-id\r\n$3\r\n5-4\r\n$11\r\nfirst-entry\r\n" +
		entry + "$10\r\nlast-entry\r\n" + entry
	clock := "*2\r\n$2\r\n99\r\n$1\r\n5\r\n:0\r\n:2\r\n"
	f.Add([]byte(leader + stream + "*2\r\n$5\r\nstart\r\n$1\r\n3\r\n" + clock))
	f.Add([]byte(leader + "-ERR no such key\r\n*2\r\n$3\r\ns:0\r\n$16\r\nsealed 0 4 12 13\r\n" + clock))
	f.Add([]byte(leader + stream + "-WRONGTYPE no\r\n" + clock))
	f.Add([]byte("-OOM no\r\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		r, v := resp.NewReader(bytes.NewReader(data)), make([]resp.Value, statusCommands+1)
		for i := range v {
			var err error
			if v[i], err = r.Value(); err != nil {
				return
			}
		}
		if g := parseStatus(&streamQuery{}, v); g.Err != nil && (g.Exists || g.TopicID != "" || len(g.Segments) > 0) {
			t.Errorf("a status with an error has other fields: %+v", g)
		}
	})
}
