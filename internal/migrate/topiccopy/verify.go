package topiccopy

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
)

// Checked is what the verification of one partition of the target found. The checksums are SHA-256 over the records
// that both topics have, in the target's order: key, value, headers and timestamp.
type Checked struct {
	Partition    int32  `json:"partition"`
	Records      int64  `json:"records"`       // compared
	SourceGone   int64  `json:"source_gone"`   // copied, but since removed from the source
	TargetGone   int64  `json:"target_gone"`   // dropped by the target's own retention or compaction
	Wrong        int64  `json:"wrong"`         // missing, or different from the source
	FirstProblem string `json:"first_problem"` // empty: none
	Source       string `json:"source_sha256"`
	Target       string `json:"target_sha256"`
}

// verifier compares both topics batch by batch, following the journal. It reads everything from the brokers again.
type verifier struct {
	from, to       *migrate.Cluster
	source, target *topic
	reader         *journal
	state          *state
	place          *placer
	settings       migrate.Settings // of the target
	parts          []*partitionCheck
	lost           lostKeys // may be nil
	cached         *Round   // the round whose slices are in memory
	slices         map[int32][]*kgo.Record
}

// partitionCheck is the verification state of one target partition.
type partitionCheck struct {
	Checked
	source, target hash.Hash
}

func newVerifier(ctx context.Context, from, to *migrate.Cluster, source, target *topic, j *topic) (*verifier, error) {
	settings, err := readSettings(ctx, to, target.Name)
	if err != nil {
		return nil, err
	}
	v := &verifier{
		from: from, to: to, source: source, target: target, settings: settings,
		place: newPlacer(len(source.Leaders), len(target.Leaders)),
	}
	v.reader = &journal{cluster: to, topic: j}
	for p := range target.Leaders {
		v.parts = append(v.parts, &partitionCheck{
			Checked: Checked{Partition: int32(p)}, source: sha256.New(), target: sha256.New(),
		})
	}
	return v, nil
}

// advance verifies the batches that were journaled since the last call.
func (v *verifier) advance(ctx context.Context) error {
	if v.state == nil {
		v.state = newState(nil)
	}
	v.state.onAppended = func(one intent) error { return v.check(ctx, one) }
	return v.reader.read(ctx, v.state.apply)
}

// result returns the checksums, and an error if the topics differ.
func (v *verifier) result() ([]Checked, error) {
	var all []Checked
	var wrong []string
	for _, c := range v.parts {
		c.Source = hex.EncodeToString(c.source.Sum(nil))
		c.Target = hex.EncodeToString(c.target.Sum(nil))
		all = append(all, c.Checked)
		if c.Wrong > 0 || c.Source != c.Target {
			wrong = append(wrong, fmt.Sprintf("partition %d: %d records, first %s", c.Partition, c.Wrong,
				c.FirstProblem))
		}
	}
	if len(wrong) > 0 {
		return all, fmt.Errorf("topics %s and %s differ: %s", v.source.Name, v.target.Name, strings.Join(wrong, "; "))
	}
	return all, nil
}

// check compares one batch with its source records.
func (v *verifier) check(ctx context.Context, one intent) error {
	if err := v.load(ctx, one.round); err != nil {
		return err
	}
	records, err := readRange(ctx, v.to, v.target, one.part.Target, one.part.Base, one.part.Base+one.part.Count)
	if err != nil {
		return err
	}
	copied := byOffset(records)
	absent := int64(-1) // the highest offset that the target lacks
	for _, p := range one.pieces {
		original := byOffset(v.slices[p.Source])
		for i := range p.Offsets.Count() {
			from, at := p.Offsets.At(i), p.Base+i
			v.lost.observe(original[from], copied[at], sourcePlace{p.Source, from})
			if !v.compare(original[from], copied[at], p, at) {
				absent = at
			}
		}
	}
	if absent >= 0 {
		return v.checkAbsence(ctx, one.part.Target, absent)
	}
	return nil
}

func byOffset(records []*kgo.Record) map[int64]*kgo.Record {
	all := make(map[int64]*kgo.Record, len(records))
	for _, r := range records {
		all[r.Offset] = r
	}
	return all
}

// load reads a round's slices from the source, and reports records that are in none of its batches.
func (v *verifier) load(ctx context.Context, round *Round) error {
	if v.cached == round {
		return nil
	}
	v.cached = round
	v.slices = map[int32][]*kgo.Record{}
	for _, s := range round.Slices {
		records, err := readRange(ctx, v.from, v.source, s.Partition, s.From, s.To)
		if err != nil {
			return err
		}
		v.slices[s.Partition] = records
		for _, r := range records {
			if !round.Replaces && !s.has(r.Offset) {
				v.parts[v.place.place(r)].problem(fmt.Sprintf("%s-%d offset %d, which was not copied", v.source.Name,
					r.Partition, r.Offset))
			}
		}
	}
	return nil
}

func (s *Slice) has(offset int64) bool {
	for _, p := range s.Records {
		if _, ok := p.Offsets.Rank(offset); ok {
			return true
		}
	}
	return false
}

func (c *partitionCheck) problem(what string) {
	c.Wrong++
	if c.Wrong == 1 {
		c.FirstProblem = what
	}
}

// compare adds a record and its copy to the checksums if both exist. It returns false if only the copy is missing.
func (v *verifier) compare(original, copied *kgo.Record, p Piece, at int64) bool {
	c := v.parts[p.Target]
	switch {
	case original == nil:
		c.SourceGone++
		return true
	case copied == nil:
		c.TargetGone++
		return false
	}
	c.Records++
	ignoreTimestamp := v.settings.Values["message.timestamp.type"] == logAppendTime
	a, b := content(original, ignoreTimestamp), content(copied, ignoreTimestamp)
	c.source.Write(a)
	c.target.Write(b)
	if !bytes.Equal(a, b) || v.place.place(original) != p.Target {
		c.problem(fmt.Sprintf("%s-%d offset %d, which is not %s-%d offset %d", v.target.Name, p.Target, at,
			v.source.Name, p.Source, original.Offset))
	}
	return true
}

// content encodes the parts of a record that must be equal in both topics.
func content(r *kgo.Record, ignoreTimestamp bool) []byte {
	ms := r.Timestamp.UnixMilli()
	if ignoreTimestamp {
		ms = 0
	}
	return appendRecord(nil, r, 0, ms)
}

// checkAbsence reports a missing record as a problem, unless it is below the target's log start or the target is
// compacted.
func (v *verifier) checkAbsence(ctx context.Context, target int32, absent int64) error {
	starts, err := listOffsets(ctx, v.to, v.target, kafkaadmin.LogStart)
	if err != nil {
		return err
	}
	if absent >= starts[target] && !v.settings.Compacted() {
		v.parts[target].problem(fmt.Sprintf("%s-%d offset %d, which is missing", v.target.Name, target, absent))
	}
	return nil
}
