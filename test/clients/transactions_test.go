package clients_test

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/test/harness"
)

// runTransactionPrograms runs the Java client, which has version 2 of the protocol, and librdkafka, which has version
// 1.
func runTransactionPrograms(t *testing.T, addr string, expected func(stdout, stderr string) bool) {
	dir := harness.Clients(t)
	for name, command := range map[string][]string{
		"java":       {"java", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", filepath.Join(dir, "java/lib/*"), "java/transactions/Transactions.java"},
		"librdkafka": {filepath.Join(dir, "python/bin/python"), "-B", "python/transactions_confluent.py"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			var stderr strings.Builder
			cmd := exec.CommandContext(ctx, command[0], append(command[1:], addr, name)...)
			cmd.Stderr, cmd.SysProcAttr = &stderr, harness.EndWithParent()
			if out, err := cmd.Output(); !expected(string(out), stderr.String()) {
				t.Errorf("%v\n%s\n%s", err, out, &stderr)
			}
		})
	}
}

func TestTransactionsCommitAbortAndFence(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three brokers")
	}
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{Brokers: 3, FileTier: true})
	runTransactionPrograms(t, p.Brokers[0].Addr, func(stdout, _ string) bool { return stdout == "fenced\n0 committed\n6 last\noffset 1\n" })
}

func TestTransactionsOnTheOldFormatNameTheUpgrade(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a JVM")
	}
	t.Parallel()
	b := harness.Start(t, harness.Options{Own: true})
	b.Stop()
	b.Redis.Do("HSET", "korvet:meta", "format", "1")
	b.Restart()
	runTransactionPrograms(t, b.Addr, func(stdout, stderr string) bool { return stdout == "" && strings.Contains(stderr, "korvet upgrade") })
}
