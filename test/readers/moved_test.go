package readers_test

import (
	"os"
	"testing"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/test/harness"
)

// The table has each engine's own manifests and delete files when it moves.
func TestEnginesReadATableThatHasMoved(t *testing.T) {
	dir := t.TempDir()
	w := newWorld(t, "file://"+dir, "")
	w.produce(w.maker.make(3000))
	early := w.awaitCopied()
	earlyRows := w.below(early.ends)
	t.Run("deleting rows", func(t *testing.T) { w.deletes(t, engines(t, engineSettings{URI: w.uri()})) })

	server := storetest.Start(t)
	target := append(onStore(server), "--korvet.storage.remote.path="+server.Location()+"/tier")
	harness.MoveTier(t, append([]string{"--redis-uri", w.broker.Redis.URI()}, w.args...), target, w.broker)
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	w.broker.Restart()

	all := engines(t, engineSettings{URI: w.uri(), Vended: true, Server: server.Endpoint})
	w.readAll(t, all, "polars")
	for _, e := range all {
		if !can(e, "snapshot") {
			continue
		}
		a := e.do(t, "read", object{"table": table, "snapshot": early.snapshot})
		if d := a.differs(earlyRows); d != "" {
			t.Errorf("%s, in a snapshot from before the move: %s", e.name, d)
		}
	}
	w.awaitConsumed(t)
}
