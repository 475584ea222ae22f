package readers_test

import (
	"strings"
	"testing"
)

// Spark builds its commit on the newest snapshot, although it has read an earlier one.
func TestSparksOverwriteDropsNoRowThatWasCopiedWhileItRan(t *testing.T) {
	if testing.Short() {
		t.Skip("starts Spark")
	}
	home := install(t, "engines")
	install(t, "spark")
	w := newWorld(t, "file://"+t.TempDir(), "")
	spark := newEngine(t, "spark", engineSettings{Home: home, URI: w.uri()})
	w.produce(w.maker.make(300))
	w.awaitCopied()

	// The condition keeps every row, and makes the read last for several copies.
	const slowly = " WHERE java_method('java.lang.Thread', 'sleep', IF(`partition` + `offset` = 0, 10000L, 0L)) = 'null'"
	const overwrite = "INSERT OVERWRITE korvet.korvet.readers_events SELECT * FROM korvet.korvet.readers_events"
	for _, mode := range []string{"static", "dynamic"} {
		if err := spark.run("SET spark.sql.sources.partitionOverwriteMode=" + mode); err != nil {
			t.Fatal(err)
		}

		ended := make(chan error, 1)
		go func() { ended <- spark.run(overwrite + slowly) }()
		for len(ended) == 0 {
			w.produce(w.maker.make(30))
			w.awaitCopied()
		}
		if err := <-ended; err == nil || !strings.Contains(err.Error(), "repeat the statement") {
			t.Errorf("the %s overwrite returned %v, want a conflict", mode, err)
		}
		w.awaitRows(t, spark)

		w.change(t, spark, "run", map[string]any{"statement": overwrite})
		w.awaitRows(t, spark)
	}
	w.awaitConsumed(t)
}
