package faults

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/test/faults/bank"
	"github.com/korvet-io/korvet/test/faults/checker"
	"github.com/korvet-io/korvet/test/faults/load"
	"github.com/korvet-io/korvet/test/harness"
)

// check stops all workloads first, so that their tables catch up together, and then checks the histories.
func (s *soak) check(b *soakBank) {
	ctx, cancel := context.WithTimeout(s.t.Context(), waitTimeout)
	defer cancel()
	s.liveTables.stop()
	transfers, reported, err := b.Finish(ctx)
	s.logErrors("accounts", reported)
	s.must(err)
	for _, g := range s.groups {
		s.must(g.Stop(ctx))
		s.requireOK("commits", checker.CheckGroup(g.Run()))
	}
	for _, topic := range s.topics {
		result, err := topic.load.Finish(ctx)
		s.logErrors(topic.name, result.Errors)
		s.must(err)
		topic.run = result.Run
	}
	for _, topic := range s.topics {
		s.checkTopic(topic)
	}
	s.checkQueues()
	s.checkTransfers(b, transfers)
	for _, broker := range s.Brokers {
		broker.ExpectNoRestore()
	}
}

func (s *soak) logErrors(workload string, counts map[string]int) {
	for _, text := range slices.Sorted(maps.Keys(counts)) {
		s.t.Logf("%s: %d times %s", workload, counts[text], text)
	}
}

func (s *soak) requireOK(what string, report interface{ OK() bool }) {
	if s.logf("%s: %v", what, report); !report.OK() {
		s.t.Errorf("%s: the checker found faults", what)
	}
}

func (s *soak) checkTopic(topic *soakTopic) {
	run := topic.run
	run.Views = append(run.Views, topic.replays...)
	requireOutcomes(s.t, run.Producers)
	if topic.tiered {
		run.Views = append(run.Views, s.tableViews(topic)...)
		s.checkLiveTable(topic.name, acknowledgedRows(run))
	}
	if topic.compacted {
		report, removed := checker.CheckCompacted(run)
		s.requireOK(fmt.Sprintf("%s (%d records removed)", topic.name, removed), report)
		return
	}
	s.requireOK(topic.name, checker.Check(run))
}

// tableViews returns the rows of a topic's table once it has caught up with the log.
func (s *soak) tableViews(topic *soakTopic) []checker.View {
	views, records := make([]checker.View, soakPartitions), 0
	for p, log := range topic.run.Final {
		views[p] = checker.View{Consumer: "the table", Partition: p, Complete: true}
		records += len(log)
	}
	var rows []*kgo.Record
	if topic.compacted {
		rows = s.compactedRows(topic)
	} else {
		rows = s.tableRows(topic.name, records)
	}
	for _, row := range rows {
		views[row.Partition].Entries = append(views[row.Partition].Entries, load.Entry(row))
	}
	return views
}

// compactedRows waits until a compacted topic is copied, and returns its table's rows by offset. No key may repeat.
func (s *soak) compactedRows(topic *soakTopic) []*kgo.Record {
	table := s.openTable(topic.name, 1)
	eventually(s.t, "the copy of "+topic.name, func() error {
		time.Sleep(5 * soakPoll)
		state, err := table.State(s.t.Context())
		if err != nil {
			return err
		}
		for p, log := range topic.run.Final {
			if len(log) > 0 && state.Ends[p] <= log[len(log)-1].Offset {
				return fmt.Errorf("partition %d is copied up to %d", p, state.Ends[p])
			}
		}
		return nil
	})
	rows, seen := s.readTable(table, topic.name), map[string]bool{}
	slices.SortFunc(rows, func(a, b *kgo.Record) int { return cmp.Compare(a.Offset, b.Offset) })
	for _, row := range rows {
		key := fmt.Sprintf("%s of partition %d", row.Key, row.Partition)
		if seen[key] {
			s.t.Errorf("the table of %s repeats %s at offset %d", topic.name, key, row.Offset)
		}
		seen[key] = true
	}
	s.logf("%s: %d rows", topic.name, len(rows))
	return rows
}

func (s *soak) checkTransfers(b *soakBank, history []checker.Transfer) {
	replay, err := bank.StartReader(s.t.Context(), b.cfg)
	s.must(err)
	readers := map[string][]checker.Posting{"live": readAccounts(s.t, b.Bank, b.live), "replay": readAccounts(s.t, b.Bank, replay), "tables": nil}
	postings := make([]int, len(accountTopics))
	for _, p := range readers["live"] {
		postings[p.Account/accountPartitions]++
	}
	for i, topic := range accountTopics {
		rows := s.tableRows(topic, postings[i])
		for _, row := range rows {
			readers["tables"] = append(readers["tables"], b.cfg.Posting(row))
		}
		s.checkLiveTable(topic, rowsByPartition(rows))
	}
	decisions := map[checker.Decision]int{}
	for _, transfer := range history {
		decisions[transfer.Decision]++
	}
	s.logf("transfers: %d committed, %d aborted, %d in doubt", decisions[checker.Committed], decisions[checker.Aborted], decisions[checker.InDoubt])
	if faults := checker.CheckTransfers(history, readers); len(faults) > 0 {
		s.t.Errorf("%d faults of transfers, first %+v", len(faults), faults[:min(len(faults), 10)])
	}
}

// readAccounts returns a reader's postings once it has reached the end of every account.
func readAccounts(t *testing.T, b *bank.Bank, r *bank.Reader) []checker.Posting {
	eventually(t, "the accounts to be read", func() error {
		if unread := b.Unread(r); len(unread) > 0 {
			return fmt.Errorf("behind: %v", unread)
		}
		return nil
	})
	return r.Postings()
}

// tableRows waits until a topic's table has a number of rows, and reads it.
func (s *soak) tableRows(topic string, want int) []*kgo.Record {
	return s.readTable(s.openTable(topic, want), topic)
}

// openTable opens a topic's table in the store once it has a number of rows.
func (s *soak) openTable(topic string, rows int) *tables.Table {
	store, err := objstore.Open(s.t.Context(), s.S3.Location(), s.S3.Options(""))
	s.must(err)
	versions := &chain.Chain{Store: store, Hint: chain.NoHint{}, Location: s.awaitTable(topic, rows), Now: time.Now}
	return tables.Open(versions)
}

// readTable verifies a table and returns its rows. Each file is read by itself, so a row that is in two files is
// returned twice.
func (s *soak) readTable(table *tables.Table, topic string) (rows []*kgo.Record) {
	ctx := s.t.Context()
	harness.Command(s.t, append([]string{"tables", "verify", topic}, slices.Concat(s.Settings, harness.S3Settings(s.S3, ""))...)...)
	state, err := table.State(ctx)
	s.must(err)
	files, err := table.Files(ctx, state)
	s.must(err)
	for partition, data := range files.Data {
		for file := range slices.Chunk(data, 1) {
			s.must(table.Rows(ctx, files, file, func(row *datafile.Row) (err error) {
				r := &kgo.Record{
					Topic: topic, Partition: partition, Offset: row.Offset, Timestamp: time.UnixMilli(row.Timestamp),
					Key: bytes.Clone(row.Key), Value: bytes.Clone(row.Value),
				}
				if row.Headers != nil {
					r.Headers, err = storedHeaders(bytes.Clone(row.Headers))
				}
				rows = append(rows, r)
				return err
			}))
		}
	}
	return rows
}

// awaitTable returns a table's location once the catalog shows at least that many rows.
func (s *soak) awaitTable(topic string, rows int) string {
	for deadline := time.Now().Add(waitTimeout); ; time.Sleep(5 * soakPoll) {
		var table struct {
			Metadata struct {
				Location  string
				Snapshots []struct{ Summary map[string]string }
			}
		}
		status, body := s.Brokers[0].Get("/iceberg/v1/namespaces/korvet/tables/" + topic)
		have := 0
		if json.Unmarshal([]byte(body), &table) == nil {
			for _, snapshot := range table.Metadata.Snapshots {
				have, _ = strconv.Atoi(snapshot.Summary["total-records"])
			}
		}
		if have >= rows {
			return table.Metadata.Location
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("the table of %s has %d of %d rows after %v (status %d)", topic, have, rows, waitTimeout, status)
		}
	}
}
