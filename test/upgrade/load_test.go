package upgrade

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/bank"
	"github.com/korvet-io/korvet/test/faults/checker"
	"github.com/korvet-io/korvet/test/harness"
)

// load runs transactions and a reader throughout an upgrade, on tiered topics of every layout.
type load struct {
	tier      string // the brokers' flag, if they are members
	admin     *kadm.Client
	jobs      []*harness.Job
	cold      []string
	accounts  bank.Config
	transfers *bank.Bank
	live      *bank.Reader
}

func startLoad(t *testing.T, seeds []string) *load {
	l := &load{
		admin:    kadm.NewClient(connect(t, seeds[0], kgo.MetadataMinAge(100*time.Millisecond))),
		accounts: bank.Config{Brokers: seeds, Partitions: 3, Interval: 200 * time.Millisecond, Seed: 1},
	}
	l.jobs, l.cold = layoutJobs(t, seeds...)
	for _, layout := range layouts {
		job := &harness.Job{Seeds: seeds, Topic: "accounts-" + layout, Partitions: l.accounts.Partitions}
		job.Create(t, strings.Fields(coldSettings+" storage.layout="+layout)...)
		l.accounts.Topics = append(l.accounts.Topics, job.Topic)
	}

	l.live = must(bank.StartReader(t.Context(), l.accounts))(t)
	l.transfers = bank.Start(l.accounts)
	t.Cleanup(l.transfers.Abort)
	return l
}

// exercise returns once producing, transactions, reading and copying have all made progress.
func (l *load) exercise(t *testing.T) {
	stalled := l.transfers.Watch(l.live)
	for _, job := range l.jobs {
		job.Produce(t, 1e5)
	}
	redistest.Eventually(t, "a transfer in every account", func() bool { return len(stalled()) == 0 })
	awaitCold(t, l.admin, int64(l.jobs[0].Records/l.jobs[0].Partitions), l.cold...)
}

// finish ends the load, and checks every transfer and record.
func (l *load) finish(t *testing.T) {
	history, _, err := l.transfers.Finish(t.Context())
	check(t, err)

	replay := must(bank.StartReader(t.Context(), l.accounts))(t)
	readers := map[string][]checker.Posting{}
	for name, r := range map[string]*bank.Reader{"live": l.live, "replay": replay} {
		redistest.Eventually(t, "the accounts to be read", func() bool { return len(l.transfers.Unread(r)) == 0 })
		readers[name] = r.Postings()
	}

	if faults := checker.CheckTransfers(history, readers); len(faults) > 0 {
		t.Errorf("%d faults of transfers, first %+v", len(faults), faults[0])
	}
	for _, job := range l.jobs {
		job.Verify(t)
	}
}
