package metadata

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestRevisionsAreOrderedWithoutClocks(t *testing.T) {
	redis := redistest.Start(t)
	write := func(stamp string) string {
		redis.Do("EVAL", revisionLua+hashUpdateLua, "1", "h", stamp)
		return redis.Text("HGET", "h", revisionField)
	}
	expect := func(what, revision, other string, want bool) {
		t.Helper()
		if RevisionFollows(revision, other) != want {
			t.Errorf("%s: %q follows %q is not %t", what, revision, other, want)
		}
	}

	snapshot := write("900:A.10")
	saved := write("500:B.70")
	expect("a writer with a slow clock", saved, snapshot, true)
	expect("a writer with a fast clock", snapshot, saved, false)
	expect("the same revision", saved, saved, false)
	expect("a hash that was never written", saved, "", true)
	expect("a write that was overtaken", saved, write("400:B.60"), false)

	for _, stamp := range []string{"1:A.11", "1:B.80", "1:C.1"} {
		redis.Do("HSET", "h", revisionField, snapshot)
		expect("a write after a rewind", saved, write(stamp), false)
	}

	redis.Do("HSET", "h", revisionField, snapshot)
	for i := range 2 * maxRevisionWriters {
		saved = write(fmt.Sprintf("1000:W%d.1", i))
	}
	expect("a writer that has left the list", saved, snapshot, true)
	if n := strings.Count(saved, ",") + 1; n != maxRevisionWriters {
		t.Errorf("a revision lists %d writers", n)
	}

	expect("a later revision of 0.4.0", "901:RANDOM", snapshot, true)
	expect("an earlier revision of 0.4.0", "899:RANDOM", snapshot, false)
}

func TestEachUpdateFollowsTheOneBefore(t *testing.T) {
	redis := redistest.Start(t)
	opt := HashOptions{Key: "h", Timeout: time.Minute, Log: slog.Default()}
	count := func(fields map[string]string) (int, error) { return len(fields), nil }
	writers := []*CachedHash[int]{NewCachedHash(redis.Client(), opt, count), NewCachedHash(redis.Client(), opt, count)}

	before := ""
	for i := range 6 {
		h := writers[i/2%2]
		err := h.Update(t.Context(), func(map[string]string) (map[string]string, error) {
			return map[string]string{fmt.Sprint(i): "1"}, nil
		})
		revision := h.state.Load().revision
		ordered := RevisionFollows(revision, before) && !RevisionFollows(before, revision)
		if err != nil || !ordered || revision != redis.Text("HGET", "h", revisionField) {
			t.Fatalf("revision %q after %q, %v", revision, before, err)
		}
		before = revision
	}
}

func FuzzRevisionFollows(f *testing.F) {
	f.Add("900:A.10,B.3")
	f.Add("900:RANDOM")
	f.Add(":.,")
	f.Fuzz(func(t *testing.T, revision string) {
		if RevisionFollows(revision, revision) {
			t.Error("a revision follows itself")
		}
	})
}
