package clients_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/interrupted"
	"github.com/korvet-io/korvet/test/harness"
)

// transactionPrograms returns the commands for the Java client, which has version 2 of the protocol, and for librdkafka,
// which has version 1.
func transactionPrograms(t *testing.T, java, python string) map[string][]string {
	dir := harness.Clients(t)
	return map[string][]string{
		"java":       {"java", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", filepath.Join(dir, "java/lib/*"), "java/transactions/" + java},
		"librdkafka": {filepath.Join(dir, "python/bin/python"), "-B", "python/" + python},
	}
}

func TestTransactionsCommitAbortAndFence(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three brokers")
	}
	t.Parallel()
	addr := harness.StartProduction(t, harness.Profile{Brokers: 3, FileTier: true}).Brokers[0].Addr

	for name, command := range transactionPrograms(t, "Transactions.java", "transactions_confluent.py") {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			var stderr strings.Builder
			cmd := exec.CommandContext(ctx, command[0], append(command[1:], addr, name)...)
			cmd.Stderr, cmd.SysProcAttr = &stderr, harness.EndWithParent()
			if out, err := cmd.Output(); string(out) != "fenced\n0 committed\n6 last\noffset 1\n" {
				t.Errorf("%v\n%s\n%s", err, out, &stderr)
			}
		})
	}
}

func TestApplicationsCarryOnAfterRedisHasLostPartOfATransaction(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a JVM")
	}
	t.Parallel()
	for name, command := range transactionPrograms(t, "Steps.java", "transaction_steps.py") {
		t.Run(name, func(t *testing.T) {
			b := harness.Start(t, harness.Options{Own: true, Redis: redistest.Start(t)})
			interrupted.Test{
				Seeds: []string{b.Addr}, Client: stepProgram(t, append(command, b.Addr)), Offsets: true,
				Keep: func() { b.Redis.Do("SAVE") }, Lose: b.Redis.Restart,
			}.Run(t)
		})
	}
}

// stepProgram starts a program that answers each step with a line. It ends after an error that is not abortable.
func stepProgram(t *testing.T, command []string) interrupted.Client {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stderr, cmd.SysProcAttr = t.Output(), harness.EndWithParent()
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	t.Cleanup(func() { cancel(); _ = cmd.Wait() })
	if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}

	answers := bufio.NewScanner(output)
	return func(name, step string) error {
		fmt.Fprintln(input, name, step)
		if !answers.Scan() {
			t.Fatalf("%s: the program has ended at %q", name, step)
		}
		if answers.Text() != "ok" {
			return errors.New(answers.Text())
		}
		return nil
	}
}
