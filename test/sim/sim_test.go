package sim

import (
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/testseed"
)

// seeds returns the number of seeds per scenario: KORVET_TEST_SIM_SEEDS if set, 1,000 with KORVET_TEST_LONG, else
// short.
func seeds(t *testing.T, short int) int {
	if s := os.Getenv("KORVET_TEST_SIM_SEEDS"); s != "" {
		n, err := strconv.Atoi(s)
		if err != nil {
			t.Fatalf("KORVET_TEST_SIM_SEEDS: %v", err)
		}
		return n
	}
	if os.Getenv("KORVET_TEST_LONG") != "" {
		return 1000
	}
	return short
}

type fixture struct {
	redis *redisConn
	reads *redisstream.Store
}

func newFixture(t *testing.T) fixture {
	s := redistest.Start(t)
	parsed, err := redisconn.ParseURI(s.URI())
	if err != nil {
		t.Fatal(err)
	}
	o := redisio.Options{Options: parsed}
	o.WriteConnections, o.ReadConnections, o.DialTimeout = 1, 2, 5*time.Second
	redis, err := dialRedis(s.Addr())
	if err != nil {
		t.Fatal(err)
	}
	localStore := redisstream.NewStore(redisio.Open(o, slog.New(slog.DiscardHandler)))
	t.Cleanup(localStore.Close)
	return fixture{redis, localStore}
}

// runSeeds runs n seeds and groups the failing ones by violation. With a rule disabled it stops at the first failure,
// which is proof enough.
func (s fixture) runSeeds(n int, opt Options) (broken int, kinds map[string][]uint64, total Stats) {
	kinds = map[string][]uint64{}
	for seed := range testseed.Range(n) {
		opt.Trace = tracer(seed)
		if opt.Without == RuleNone {
			opt.Layout = harness.Layout(seed)
		}
		violations, stats := Run(seed, opt, s.redis, s.reads)
		if len(violations) > 0 {
			broken++
		}
		for _, b := range violations {
			kinds[b] = append(kinds[b], seed)
		}
		total.add(stats)
		if broken > 0 && opt.Without != "" {
			break
		}
	}
	return broken, kinds, total
}

// tracer prints what happens in the seed that KORVET_TEST_SIM_TRACE names.
func tracer(seed uint64) func(string) {
	if os.Getenv("KORVET_TEST_SIM_TRACE") != strconv.FormatUint(seed, 10) {
		return nil
	}
	return func(line string) { fmt.Print(line) }
}

func (s *Stats) add(o Stats) {
	s.Acked += o.Acked
	s.Failed += o.Failed
	s.ForeignEntries += o.ForeignEntries
	s.Failovers += o.Failovers
	s.Rolls += o.Rolls
	s.Incarnations += o.Incarnations
	s.Refusals += o.Refusals
	s.Reads += o.Reads
	s.Retries += o.Retries
	s.Duplicates += o.Duplicates
	s.Aborts += o.Aborts
	s.Delivered += o.Delivered
}

func TestNoSeedBreaksTheProtocol(t *testing.T) {
	kinds := map[string]Options{
		"calm":                         {},
		"roll":                         {Roll: true},
		"roll move refuse":             {Roll: true, Move: true, Refuse: true},
		"transactions roll foreign":    {Transactions: true, Roll: true, Foreign: true, Force: true},
		"transactions replicas move":   {Transactions: true, Replicas: true, Move: true, Refuse: true},
		"replicas move":                {Replicas: true, Move: true},
		"roll failover":                {Roll: true, Failover: true},
		"roll foreign":                 {Roll: true, Foreign: true},
		"roll recreate failover force": {Roll: true, Recreate: true, Failover: true, Force: true},
		"roll foreign failover force":  {Roll: true, Foreign: true, Failover: true, Force: true},
		"roll refuse force":            {Roll: true, Refuse: true, Force: true},
		"replicas refuse force":        {Replicas: true, Refuse: true, Force: true},
	}
	for name, opt := range kinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := seeds(t, 64)
			if opt.Transactions {
				n = seeds(t, 24)
			}
			broken, found, stats := newFixture(t).runSeeds(n, opt)
			t.Logf("%d seeds, %d broken: %+v", n, broken, stats)
			for what, which := range found {
				t.Errorf("%s: %d seeds, such as %v", what, len(which), which[:min(4, len(which))])
			}
			if stats.Acked == 0 || stats.Reads == 0 || opt.Transactions && stats.Aborts == 0 {
				t.Error("the runs did not exercise appends, reads and aborts")
			}
		})
	}
}

func TestEachRuleIsNeeded(t *testing.T) {
	for rule, opt := range Rules {
		t.Run(string(rule), func(t *testing.T) {
			opt.Without = rule
			n := seeds(t, 300) // only one seed in 50 depends on some rules, and the first that breaks ends the run
			broken, found, stats := newFixture(t).runSeeds(n, opt)
			t.Logf("broken: %v; %+v", summary(found), stats)
			if broken == 0 {
				t.Error("no seed broke without this rule")
			}
		})
	}
}

func summary(found map[string][]uint64) string {
	text := ""
	for what, which := range found {
		text += fmt.Sprintf("%s (%d) ", what, len(which))
	}
	return text
}
