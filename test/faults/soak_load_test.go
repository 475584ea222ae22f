package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/faults/bank"
	"github.com/korvet-io/korvet/test/faults/checker"
	"github.com/korvet-io/korvet/test/faults/load"
	"github.com/korvet-io/korvet/test/faults/members"
	"github.com/korvet-io/korvet/test/faults/probe"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	soakPartitions    = 3
	accountPartitions = 2
)

// pace is how hard the test drives the cluster.
type pace struct {
	rate     int           // records a second of each producer
	interval time.Duration // between a client's writes
	outage   time.Duration // added to one round of faults in five
}

var (
	// lightPace runs beside other tests.
	lightPace = pace{rate: 12, interval: 700 * time.Millisecond}
	// fullPace needs the machine to itself. Its outages outlast the brokers' timeouts and open their circuit breakers.
	fullPace = pace{rate: 250, interval: 150 * time.Millisecond, outage: 30 * time.Second}
)

// accountTopics hold the accounts. Each is named after its layout.
var accountTopics = []string{"accounts-record", "accounts-batch", "accounts-shared"}

// soakTopic is a topic with idempotent producers. It is compacted, tiered or both.
type soakTopic struct {
	name      string
	compacted bool
	tiered    bool
	load      *load.Load
	run       checker.Run
	replays   []checker.View
}

// soakBank is the transactional workload.
type soakBank struct {
	*bank.Bank
	cfg  bank.Config
	live *bank.Reader
}

// tieredSettings move records to the table and out of Redis within seconds.
func tieredSettings(layout string) map[string]string {
	return map[string]string{
		"storage.layout": layout, "remote.storage.enable": "true", "remote.storage.iceberg.target.lag.ms": "15000", "local.retention.ms": "5000",
	}
}

func (s *soak) createTopic(name string, partitions int, settings map[string]string) {
	s.must(probe.Broker(s.Brokers[0].Addr).CreateTopic(name, partitions, settings))
}

func (s *soak) startTopics() {
	for i, name := range []string{"record", "batch", "shared", "compacted", "compacted-tiered"} {
		topic := &soakTopic{name: name, compacted: strings.HasPrefix(name, "compacted"), tiered: name != "compacted"}
		cfg := load.Config{
			Brokers: s.Seeds(), Topic: name, Partitions: soakPartitions, Idempotent: 2, Consumers: 1,
			Rate: s.pace.rate, Interval: s.pace.interval + time.Duration(i)*s.pace.interval/19, Acks: kgo.AllISRAcks(), Seed: s.rnd.Uint64(),
			Options: s.clientOptions,
		}
		settings := tieredSettings(name)
		switch {
		case topic.compacted && topic.tiered:
			cfg.Keys, settings = 100, tieredSettings(harness.Layout(cfg.Seed).String())
			settings["cleanup.policy"] = "compact"
			s.logf("%s has the %s layout", name, settings["storage.layout"])
		case topic.compacted:
			cfg.Keys, settings = 100, map[string]string{"cleanup.policy": "compact", "max.compaction.lag.ms": "5000"}
		}
		s.createTopic(name, soakPartitions, settings)
		var err error
		topic.load, err = load.Start(s.t.Context(), cfg)
		s.must(err)
		s.t.Cleanup(topic.load.Abort)
		s.topics, s.watches = append(s.topics, topic), append(s.watches, topic.load.Watch)
	}
}

func (s *soak) startGroups() {
	ctx, cancel := context.WithTimeout(s.t.Context(), waitTimeout)
	defer cancel()
	configs := []members.Config{{Group: "classic", Topic: "record"}, {Group: "consumer", Topic: "shared", Consumer: true}}
	s.groups = make([]*members.Group, len(configs))
	errs := make([]error, len(configs))
	var joining sync.WaitGroup
	for i, cfg := range configs {
		log := &clientLog{}
		s.keepLog("clients-"+cfg.Group, log.String)
		cfg.Brokers, cfg.Partitions, cfg.Interval, cfg.Log = s.Seeds(), soakPartitions, s.pace.interval/2, log
		cfg.Options = s.clientOptions
		joining.Go(func() {
			if s.groups[i], errs[i] = members.Start(ctx, cfg); errs[i] == nil {
				s.t.Cleanup(s.groups[i].Abort)
				s.keepLog("group-"+cfg.Group, func() string { return history(s.groups[i].Run()) })
			}
		})
	}
	joining.Wait()
	s.must(errors.Join(errs...))
	for _, g := range s.groups {
		s.watches = append(s.watches, g.Watch)
	}

	watch, stop, err := s.topics[0].load.StartGroup(s.librdkafka("group"))
	s.must(err)
	s.t.Cleanup(stop)
	s.watchReaders = watch
}

// startBank starts the last workload, and then the loads of all workloads' live tables.
func (s *soak) startBank() *soakBank {
	for _, name := range accountTopics {
		s.createTopic(name, accountPartitions, tieredSettings(strings.TrimPrefix(name, "accounts-")))
	}
	cfg := bank.Config{Brokers: s.Seeds(), Topics: accountTopics, Partitions: accountPartitions, Interval: s.pace.interval / 2, Seed: s.rnd.Uint64()}
	cfg.Options = s.clientOptions
	live, err := bank.StartReader(s.t.Context(), cfg)
	s.must(err)
	log := &clientLog{}
	s.keepLog("clients-bank", log.String)
	now := func() string { return time.Now().Format("15:04:05.000 ") }
	logged := cfg
	logged.Options = append(slices.Clone(cfg.Options), kgo.WithLogger(kgo.BasicLogger(log, kgo.LogLevelInfo, now)))
	b := &soakBank{bank.Start(logged), cfg, live}
	s.t.Cleanup(b.Abort)
	s.watches = append(s.watches, func() func() []string { return b.Watch(live) })
	s.liveTables = s.startLiveLoads()
	return b
}

// replay reads a topic from its start, through all tiers, until stop is called.
func (s *soak) replay(topic *soakTopic) (stop func()) {
	consumer, err := load.StartConsumer(fmt.Sprint("replay-", s.faults), s.Seeds(), topic.name, soakPartitions)
	s.must(err)
	return func() {
		if err := consumer.AwaitEnds(s.t.Context(), nil); err != nil {
			s.t.Errorf("topic %s: %v", topic.name, err)
		}
		views, _ := consumer.Stop()
		for _, v := range views {
			v.Complete = false
			topic.replays = append(topic.replays, v)
		}
	}
}
