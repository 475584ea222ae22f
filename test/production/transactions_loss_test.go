package production

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/interrupted"
	"github.com/korvet-io/korvet/test/harness"
)

func TestATransactionAbortsIfRedisHasLostPartOfIt(t *testing.T) {
	t.Parallel()
	version1 := []kgo.Opt{kgo.MaxVersions(kversion.V3_6_0())}
	for name, c := range map[string]struct {
		options        []kgo.Opt
		brokerSurvives bool
	}{
		"version 1 and a power failure":  {options: version1},
		"version 2 and a power failure":  {},
		"version 1 and a crash of Redis": {options: version1, brokerSurvives: true},
		"version 2 and a crash of Redis": {brokerSurvives: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := harness.Start(t, harness.Options{Own: true, Redis: redistest.Start(t)})
			seeds := []string{b.Addr}
			lose := func() {
				if !c.brokerSurvives {
					b.Kill9()
					defer b.Restart()
				}
				b.Redis.Restart()
			}

			interrupted.Test{
				Seeds: seeds, Client: interrupted.Franz(t, seeds, c.options...), Keep: func() { b.Redis.Do("SAVE") }, Lose: lose,
			}.Run(t)
			if n := b.Metric("korvet_transaction_interruptions_total"); n != 9 {
				t.Errorf("%v interruptions were counted, want 9", n)
			}
		})
	}
}

// The coordinator's own server loses nothing here.
func TestATransactionAbortsIfOnlyItsRecordsAreLost(t *testing.T) {
	t.Parallel()
	records := redistest.Start(t)
	b := harness.Start(t, harness.Options{Own: true, Args: []string{"--korvet.storage.local.redis.uri=" + records.URI()}})
	client := interrupted.Franz(t, []string{b.Addr}, kgo.AllowAutoTopicCreation())

	before := client.Play("t", "init,begin,send 0 debit")
	records.Do("SAVE")
	if err := errors.Join(before, client.Play("t", "send 0 credit")); err != nil {
		t.Fatal(err)
	}
	records.Restart()

	if err := client.Play("t", "commit"); !errors.Is(err, kerr.TransactionAbortable) {
		t.Errorf("got %v, want TRANSACTION_ABORTABLE", err)
	}
}

func TestATransactionAbortsOnlyIfTheChildRedisMayHaveLostPartOfIt(t *testing.T) {
	t.Parallel()
	t.Run("by default", func(t *testing.T) { interruptChildRedis(t, nil) })
	t.Run("without the wait for the disk", func(t *testing.T) {
		interruptChildRedis(t, kerr.TransactionAbortable, "--korvet.redis.wait-aof=false")
	})
}

func interruptChildRedis(t *testing.T, afterCrash error, args ...string) {
	dir := t.TempDir()
	t.Cleanup(func() { redisproc.Kill(dir) })
	machine := harness.Machine{Broker: harness.Start(t, harness.Options{Own: true, DataDir: dir, Args: args}), DataDir: dir}
	client := interrupted.Franz(t, []string{machine.Addr}, kgo.AllowAutoTopicCreation())

	for _, c := range []struct {
		name string
		stop func()
		want error
	}{
		{"clean-stop", machine.Stop, nil},
		{"killed-broker", machine.Kill9, nil},
		{"crash", machine.Crash, afterCrash},
	} {
		if err := client.Play(c.name, "init,begin,send 0 debit"); err != nil {
			t.Fatal(err)
		}
		c.stop()
		machine.Restart()
		if err := client.Play(c.name, "commit"); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.want)
		}
	}
}
