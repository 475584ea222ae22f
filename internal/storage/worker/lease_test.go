package worker

import (
	"fmt"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/storage/topicbucket"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

const leasesKey = "korvet:storage:worker"

// balance sends heartbeats until the buckets have settled, and returns the sorted shares that Redis lists.
func (r *rig) balance(workers ...*Storage) (shares []int) {
	r.Helper()
	for _, w := range slices.Repeat(workers, 3) {
		if err := w.leases.renew(r.Context()); err != nil && !held(err) {
			r.Fatal(err)
		}
		for bucket := range topicbucket.Count {
			if w.Holds(bucket) && slices.ContainsFunc(workers,
				func(other *Storage) bool { return other != w && other.Holds(bucket) }) {
				r.Fatalf("two workers hold bucket %d", bucket)
			}
		}
	}
	reply := r.Do("HGETALL", leasesKey)
	fields, _ := reply.AsStrMap()
	for _, w := range leases.ParseWorkers(fields) {
		shares = append(shares, w.Buckets)
	}
	slices.Sort(shares)
	return shares
}

func TestWorkersShareBucketsAndTakeOverFromADeadWorker(t *testing.T) {
	r := newRig(t)
	a, b, c := r.storage, r.worker("2/b"), r.worker("3/c")
	if shares := r.balance(a, b, c); !slices.Equal(shares, []int{21, 21, 22}) {
		t.Fatalf("shares %v", shares)
	}
	var parts []*workertest.Part
	for i := range 12 {
		parts = append(parts, r.Create(fmt.Sprint("t", i), map[string]string{"retention.ms": "1000"}))
		parts[i].Add(10, hour, 10)
	}
	r.Tick()
	for _, p := range parts {
		if trimmed := p.Status().LogStart == 10; trimmed != a.Owns(p.Topic.Name) {
			t.Errorf("%s was trimmed: %v, and is the worker's: %v", p.Topic.Name, trimmed, !trimmed)
		}
	}

	before, dead := a.leases.current.Load(), c.leases.current.Load()
	r.Do("HSET", leasesKey, "w:3/c", "1 120000 ")
	if shares := r.balance(a, b); !slices.Equal(shares, []int{32, 32}) {
		t.Fatalf("shares %v after a death", shares)
	}
	for bucket, fence := range a.leases.current.Load().fences {
		if was := before.fences[bucket]; was != 0 && fence != was || fence != 0 && fence <= dead.fences[bucket] {
			t.Errorf("bucket %d has fence %d after %d, and the dead worker had %d", bucket, fence, was,
				dead.fences[bucket])
		}
	}
	b.leases.release(t.Context())
	r.balance(a)
	r.Tick()
	for _, p := range parts {
		p.Expect(10, -1)
	}
}

func TestFencesRiseAboveTheSingleLeaseOfFormat1(t *testing.T) {
	r := newRig(t)
	r.Do("DEL", leasesKey)
	r.Do("HSET", leasesKey, "owner", "0/old", "fence", "9000000000000", "until", "1")

	if r.balance(r.storage); slices.Min(r.storage.leases.current.Load().fences[:]) != 9000000000001 {
		t.Errorf("fences %v after the single lease ended", r.storage.leases.current.Load().fences)
	}
}

func TestRefusedFenceIsReplacedAtTheNextHeartbeat(t *testing.T) {
	r := newRig(t)
	r.Tick()
	before := r.storage.leases.fence("a")
	r.storage.leases.forgetFenced("a", before)
	if r.balance(r.storage); r.storage.leases.fence("a") <= before || r.storage.leases.fence("b") != before {
		t.Errorf("fences %d and %d after %d", r.storage.leases.fence("a"), r.storage.leases.fence("b"), before)
	}
}
