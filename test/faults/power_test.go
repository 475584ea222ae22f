package faults

import (
	"errors"
	"fmt"
	"testing"

	"github.com/redis/rueidis"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/test/faults/interrupted"
	"github.com/korvet-io/korvet/test/harness"
)

// rack is machines with disks of their own, on one power supply.
type rack struct {
	t        *testing.T
	disks    []*harness.Disk
	machines []*harness.Machine
	seeds    []string
}

func newRack(t *testing.T, size int) *rack {
	s := &rack{t: t}
	peers := harness.NewPeers(t, size)
	if size == 1 {
		peers.Settings = nil
	}
	for id := range size {
		disk := harness.NewDisk(t, 4<<30)
		machine := peers.NewMachine(id, disk.DataDir())
		s.disks = append(s.disks, disk)
		s.machines = append(s.machines, machine)
		s.seeds = append(s.seeds, machine.Addr)
	}
	s.start()
	return s
}

// start starts the machines. Their Redis does not sync by itself, so that no write survives by chance.
func (s *rack) start() {
	for _, m := range s.machines {
		m.Launch()
	}
	for _, m := range s.machines {
		m.AwaitReady()
		address, _ := redisproc.RunningAddr(m.DataDir)
		c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{address}, DisableCache: true, ForceSingleClient: true})
		s.must(c, err)
		s.must(nil, c.Do(s.t.Context(), c.B().Arbitrary("CONFIG", "SET", "appendfsync", "no").Build()).Error())
		c.Close()
	}
}

func (s *rack) cutPower() {
	for _, m := range s.machines {
		m.Freeze()
	}
	for i, m := range s.machines {
		m.Crash()
		s.disks[i].LoseUnsynced()
	}
	s.start()
}

func (s *rack) must(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *rack) admin() *kadm.Client {
	c, err := kadm.NewOptClient(kgo.SeedBrokers(s.seeds...))
	s.must(c, err)
	s.t.Cleanup(c.Close)
	return c
}

func TestASchemaSurvivesAPowerFailure(t *testing.T) {
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size, " machines"), func(t *testing.T) {
			s := newRack(t, size)
			for _, m := range s.machines { // A follower asks the primary to sync.
				registry, err := sr.NewClient(sr.URLs(m.URL("")))
				s.must(registry, err)
				text := fmt.Sprintf(`{"type":"fixed","name":"F","size":%d}`, m.ID+1)
				var registered sr.SubjectSchema
				eventually(t, "a registration", func() (err error) {
					registered, err = registry.CreateSchema(t.Context(), fmt.Sprint("s", m.ID), sr.Schema{Schema: text})
					return err
				})

				s.cutPower()
				got, err := registry.SchemaByID(t.Context(), registered.ID)
				if err != nil || got.Schema != registered.Schema.Schema {
					t.Errorf("schema %d is %q (%v), want %q", registered.ID, got.Schema, err, text)
				}
			}
		})
	}
}

func TestWhatClientsBuildOnSurvivesAPowerFailure(t *testing.T) {
	s := newRack(t, 1)
	ctx := t.Context()

	created, err := s.admin().CreateTopic(ctx, 2, 1, nil, "t")
	s.must(created, err)
	s.cutPower()
	topics, err := s.admin().ListTopics(ctx)
	if err != nil || topics["t"].ID != created.ID {
		t.Fatalf("the topic has the id %v (%v), want %v", topics["t"].ID, err, created.ID)
	}

	user := kadm.UpsertSCRAM{User: "u", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "p"}
	added, err := s.admin().AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{user})
	s.must(nil, errors.Join(err, added.Error()))
	s.cutPower()
	deleted, err := s.admin().AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{{User: "u", Mechanism: user.Mechanism}}, nil)
	s.must(nil, errors.Join(err, deleted.Error()))
	s.cutPower()
	if users, err := s.admin().DescribeUserSCRAMs(ctx); err != nil || len(users) > 0 {
		t.Errorf("a deleted user has returned: %v, %v", users, err)
	}

	version1 := kgo.MaxVersions(kversion.V3_6_0())
	fenced, successor := interrupted.Franz(t, s.seeds, version1), interrupted.Franz(t, s.seeds, version1)
	s.must(nil, fenced.Play("t", "init,begin,send 0 old"))
	s.must(nil, successor.Play("t", "init,begin"))
	s.cutPower()
	if err := fenced.Play("t", "commit"); !errors.Is(err, kerr.ProducerFenced) {
		t.Errorf("the commit of a fenced producer: got %v, want PRODUCER_FENCED", err)
	}

	// Without a trace of the second transaction, its commit would pass for a repetition of the first.
	s.must(nil, successor.Play("t", "init,begin,send 0 first,commit"))
	s.must(s.admin().CreateTopic(ctx, 1, 1, nil, "causes-a-sync"))
	s.must(nil, successor.Play("t", "begin,send 0 second"))
	s.cutPower()
	if err := successor.Play("t", "commit"); !errors.Is(err, kerr.UnknownProducerID) {
		t.Errorf("the commit of a lost transaction: got %v, want UNKNOWN_PRODUCER_ID", err)
	}
}
