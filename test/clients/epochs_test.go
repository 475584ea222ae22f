package clients_test

import (
	"bufio"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestJavaClientsContinueWhereRedisLostTheLog(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a JVM")
	}
	t.Parallel()
	dir := harness.Clients(t)
	b := harness.Start(t, harness.Options{Own: true, Redis: redistest.Start(t)})
	job := &harness.Job{Seeds: []string{b.Addr}, Topic: "events", Partitions: 1}
	job.Create(t)
	roundTrip := startSurvivor(t, dir, b.Addr, job.Topic)
	failPower := func() {
		b.Kill9()
		b.Redis.Kill()
		b.Redis.Restart()
		b.Restart()
	}

	t.Log("Redis loses all of epoch 0, and the new log grows past the consumer")
	b.Redis.Do("SAVE")
	roundTrip("a1 a2")
	failPower()
	roundTrip("b1 b2 b3")

	t.Log("Redis loses the end of an epoch, and the new log stays behind the consumer")
	b.Redis.Do("SAVE")
	roundTrip("c1 c2 c3")
	failPower()
	roundTrip("d1")

	t.Log("Redis loses two takeovers")
	b.Restart()
	roundTrip("e1")
	failPower()
	roundTrip("f1 f2 f3")
}

// startSurvivor runs Survivor.java. roundTrip produces words, and fails unless the consumer gets exactly those.
func startSurvivor(t *testing.T, dir, addr, topic string) (roundTrip func(words string)) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "java", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
		"-cp", filepath.Join(dir, "java/lib/*"), "java/epochs/Survivor.java", addr, topic)
	cmd.Stderr = t.Output()
	cmd.SysProcAttr = harness.EndWithParent()
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}

	err = cmd.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context kills it

	lines := bufio.NewScanner(out)
	return func(words string) {
		t.Helper()
		_, _ = fmt.Fprintln(in, words) // if the program has ended, it consumes nothing
		lines.Scan()
		if lines.Text() != words {
			t.Fatalf("consumed %q, want %q", lines.Text(), words)
		}
	}
}
