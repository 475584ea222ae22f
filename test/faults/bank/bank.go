// Package bank transfers amounts between accounts in Kafka transactions, and records the history for package checker.
// Each account is one partition.
package bank

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/korvet-io/korvet/test/faults/checker"
)

const retryWait = 100 * time.Millisecond

// Config describes the accounts.
type Config struct {
	Brokers    []string
	Topics     []string      // they must exist
	Partitions int           // of each topic
	Interval   time.Duration // between a producer's transactions
	Seed       uint64
	Options    []kgo.Opt // of every client
}

func (c Config) accounts() int { return len(c.Topics) * c.Partitions }

func (c Config) locate(account int) (topic string, partition int32) {
	return c.Topics[account/c.Partitions], int32(account % c.Partitions)
}

func (c Config) client(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(slices.Concat(options, c.Options), kgo.SeedBrokers(c.Brokers...), kgo.AlwaysRetryEOF(),
		kgo.MetadataMinAge(retryWait),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryWait }))...)
}

// Bank is two transactional producers, one for each version of the protocol.
type Bank struct {
	cfg       Config
	finishing atomic.Bool
	cancel    context.CancelFunc
	running   sync.WaitGroup

	mu          sync.Mutex
	history     []checker.Transfer
	newest      map[string]int // the last committed transfer of each producer
	watchedFrom int            // the first transfer that the latest Watch counts
	errors      map[string]int
}

// Start begins to transfer.
func Start(cfg Config) *Bank {
	ctx, cancel := context.WithCancel(context.Background())
	b := &Bank{cfg: cfg, cancel: cancel, newest: map[string]int{"bank-v1": -1, "bank-v2": -1}, errors: map[string]int{}}
	b.running.Go(func() {
		b.produce(ctx, "bank-v1", rand.New(rand.NewPCG(cfg.Seed, 1)), kgo.MaxVersions(kversion.V3_5_0()))
	})
	b.running.Go(func() { b.produce(ctx, "bank-v2", rand.New(rand.NewPCG(cfg.Seed, 2))) })
	return b
}

// produce behaves like an application that restarts after every error.
func (b *Bank) produce(ctx context.Context, id string, rnd *rand.Rand, options ...kgo.Opt) {
	options = append(options, kgo.TransactionalID(id), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for ctx.Err() == nil {
		client, err := b.cfg.client(options...)
		if err == nil {
			stop := context.AfterFunc(ctx, client.Close)
			err = b.transferAll(ctx, client, id, rnd)
			if stop() {
				client.Close()
			}
		}
		if err == nil {
			return
		}
		b.mu.Lock()
		b.errors[id+": "+err.Error()]++
		b.mu.Unlock()
		time.Sleep(retryWait)
	}
}

var errAbandoned = errors.New("left a transaction open on purpose")

// transferAll returns nil once it has committed a last transfer, which involves every account and shows readers the
// end.
func (b *Bank) transferAll(ctx context.Context, client *kgo.Client, id string, rnd *rand.Rand) error {
	for ; ; time.Sleep(b.cfg.Interval) {
		if err := client.BeginTransaction(); err != nil {
			return fmt.Errorf("begin: %w", err)
		}
		last, accounts := b.finishing.Load(), rnd.Perm(b.cfg.accounts())
		watched := b.awaited(id)
		if !last && !watched {
			accounts = accounts[:2+rnd.IntN(len(accounts)-1)]
		}
		transfer, records := b.newTransfer(accounts, 1+rnd.IntN(100))
		if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return fmt.Errorf("produce: %w", err)
		}
		switch choice := rnd.IntN(30); {
		case choice < 2 && !watched:
			return errAbandoned
		case choice < 8 && !watched:
			if err := client.EndTransaction(ctx, kgo.TryAbort); err != nil {
				return fmt.Errorf("abort: %w", err)
			}
		default:
			if err := b.commit(ctx, client, id, transfer); err != nil || last {
				return err
			}
		}
	}
}

// awaited reports whether a Watch waits for a producer. Its next transfer then involves every account and is committed,
// so that progress does not depend on chance.
func (b *Bank) awaited(id string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.newest[id] < b.watchedFrom
}

// newTransfer adds a transfer to the history in which the first account pays an amount to each of the others.
func (b *Bank) newTransfer(accounts []int, amount int) (transfer int, records []*kgo.Record) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := checker.Transfer{Decision: checker.Aborted}
	for i, account := range accounts {
		p := checker.Posting{Transfer: len(b.history), Account: account, Amount: amount}
		if i == 0 {
			p.Amount *= 1 - len(accounts)
		}
		topic, partition := b.cfg.locate(account)
		t.Postings = append(t.Postings, p)
		records = append(records, &kgo.Record{
			Topic: topic, Partition: partition, Key: fmt.Append(nil, p.Transfer), Value: fmt.Append(nil, p.Amount),
		})
	}
	b.history = append(b.history, t)
	return len(b.history) - 1, records
}

func (b *Bank) commit(ctx context.Context, client *kgo.Client, id string, transfer int) error {
	err := client.EndTransaction(ctx, kgo.TryCommit)
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		b.history[transfer].Decision, b.newest[id] = checker.Committed, transfer
		return nil
	}
	if !errors.Is(err, kerr.TransactionAbortable) && !errors.Is(err, kerr.InvalidTxnState) {
		b.history[transfer].Decision = checker.InDoubt
	}
	return fmt.Errorf("commit: %w", err)
}

// Watch returns a function that lists the producers that have committed no transfer begun after this call, and the
// accounts in which r has read none.
func (b *Bank) Watch(r *Reader) func() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	first := len(b.history)
	b.watchedFrom = first
	return func() []string {
		stalled := r.lacking(func(transfer int) bool { return transfer >= first })
		b.mu.Lock()
		defer b.mu.Unlock()
		for id, newest := range b.newest {
			if newest < first {
				stalled = append(stalled, "transactions of "+id)
			}
		}
		return stalled
	}
}

// Finish lets each producer commit its last transfer. It returns the history and how often each error was reported.
func (b *Bank) Finish(ctx context.Context) ([]checker.Transfer, map[string]int, error) {
	defer context.AfterFunc(ctx, b.cancel)()
	b.finishing.Store(true)
	b.running.Wait()
	return b.history, b.errors, ctx.Err()
}

// Unread lists the accounts that r has not read to the end, after Finish.
func (b *Bank) Unread(r *Reader) (accounts []string) {
	for _, last := range b.newest {
		accounts = append(accounts, r.lacking(func(transfer int) bool { return transfer == last })...)
	}
	return accounts
}

// Abort stops the producers at once.
func (b *Bank) Abort() {
	b.cancel()
	b.running.Wait()
}
