package worker

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

// passes is work beside the ticks: compaction of partitions, copies of topics. Each tick offers what there is and never waits for
// a pass, however long one takes. Its methods are safe for concurrent use.
type passes[J any] struct {
	key func(j J) partition.Ref // tells a job from others
	// together selects jobs that are taken all at once, by one goroutine at a time. It may be nil.
	together func(j J) bool
	// merge combines two jobs of one key, for enqueue.
	merge   func(older, newer J) J
	running sync.WaitGroup

	mu        sync.Mutex
	offered   []J // by the newest tick, the next first
	current   map[partition.Ref]context.CancelCauseFunc
	following map[partition.Ref]J // to be offered when the current pass of their key is over
	threads   int
	joint     int           // running passes of jobs that were taken together
	last      partition.Ref // the newest that was taken
	err       error         // the first since collect that no pass can be made with
}

// newPasses makes those of jobs that a key tells from others.
func newPasses[J any](key func(j J) partition.Ref) *passes[J] {
	return &passes[J]{key: key, current: map[partition.Ref]context.CancelCauseFunc{}, following: map[partition.Ref]J{}}
}

// errUnwanted ends a pass that is not to be made any more.
var errUnwanted = errors.New("the topic is deleted, or its settings are others")

// offer replaces what ticks before offered and is not begun. The one behind the newest that was taken comes first,
// so that each has its turn. It returns how many goroutines the caller has to start for them.
func (p *passes[J]) offer(jobs []J, threads int) (start int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	first := 1 + slices.IndexFunc(jobs, func(j J) bool { return p.key(j) == p.last })
	p.offered = slices.Concat(jobs[first:], jobs[:first])
	return p.addThreads(threads)
}

// enqueue adds jobs to those that wait, each merged with an older one of its key. A job whose key has a running
// pass follows that pass, which may have begun too early to see the new work. It returns what offer returns.
func (p *passes[J]) enqueue(jobs []J, threads int) (start int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	waiting := make(map[partition.Ref]int, len(p.offered))
	for i, j := range p.offered {
		waiting[p.key(j)] = i
	}
	for _, j := range jobs {
		switch i, waits := waiting[p.key(j)]; {
		case p.current[p.key(j)] != nil:
			if older, ok := p.following[p.key(j)]; ok {
				j = p.merge(older, j)
			}
			p.following[p.key(j)] = j
		case waits:
			p.offered[i] = p.merge(p.offered[i], j)
		default:
			p.offered = append(p.offered, j)
		}
	}
	return p.addThreads(threads)
}

// addThreads counts the goroutines that the waiting jobs need, up to a total of threads. The lock is held.
func (p *passes[J]) addThreads(threads int) (start int) {
	start = max(0, min(threads, len(p.offered)+len(p.current))-p.threads)
	p.threads += start
	p.running.Add(start)
	return start
}

// pass is a job that has been taken.
type pass[J any] struct {
	job J
	ctx context.Context // ends with the pass
	// over ends the pass; again means that there is more to do once the others have had their turn.
	over func(again bool)
}

// take begins the next job, or all that go together. Without a job the caller's goroutine is no longer counted.
func (p *passes[J]) take(ctx context.Context) (taken []pass[J]) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var skipped []J
	wasJoint := p.joint > 0
	for len(p.offered) > 0 && ctx.Err() == nil && (taken == nil || !wasJoint && p.joint > 0) {
		next := p.offered[0]
		p.offered = p.offered[1:]
		switch joint := p.together != nil && p.together(next); {
		case p.current[p.key(next)] != nil:
		case joint && wasJoint, !joint && taken != nil:
			skipped = append(skipped, next)
		default:
			taken = append(taken, p.begin(ctx, next, joint))
		}
	}
	if skipped != nil {
		p.offered = append(skipped, p.offered...)
	}
	if taken == nil {
		p.threads--
		p.running.Done()
	}
	return taken
}

// begin registers a pass. The lock is held.
func (p *passes[J]) begin(ctx context.Context, next J, joint bool) pass[J] {
	ref := p.key(next)
	passing, cancel := context.WithCancelCause(ctx)
	if p.current[ref], p.last = cancel, ref; joint {
		p.joint++
	}
	return pass[J]{next, passing, func(again bool) {
		defer cancel(nil)
		p.mu.Lock()
		defer p.mu.Unlock()
		if joint {
			p.joint--
		}
		if newer, ok := p.following[ref]; ok && again {
			next = p.merge(next, newer)
		} else if ok {
			next, again = newer, true
		}
		delete(p.following, ref)
		delete(p.current, ref)
		if again && passing.Err() == nil && !slices.ContainsFunc(p.offered, func(j J) bool { return p.key(j) == ref }) {
			p.offered = append(p.offered, next)
		}
	}}
}

// keep ends the passes that are not wanted any more, and begins none.
func (p *passes[J]) keep(wanted func(ref partition.Ref) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for ref, cancel := range p.current {
		if !wanted(ref) {
			cancel(errUnwanted)
		}
	}
	p.offered = slices.DeleteFunc(p.offered, func(j J) bool { return !wanted(p.key(j)) })
}

// busy tells whether a pass is being made over a job of this key, also one that is being ended.
func (p *passes[J]) busy(ref partition.Ref) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.current[ref] != nil
}

// end ends all passes and begins none that was offered.
func (p *passes[J]) end(why error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.offered = nil
	for _, cancel := range p.current {
		cancel(why)
	}
}

// fail begins none that was offered: what failed in one would fail in all.
func (p *passes[J]) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.offered = nil
	clear(p.following)
	if p.err == nil {
		p.err = err
	}
}

// collect waits until nothing runs and nothing is offered, and tells why that was too early, if it was.
func (p *passes[J]) collect() error {
	p.running.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	err := p.err
	p.err = nil
	return err
}
