package lookup

import (
	"context"
	"fmt"
	"time"
)

const (
	// refreshTimeout is longer than a client waits, so that its next attempt finds the work done.
	refreshTimeout = time.Minute
	// An index is dropped once it has been unused for keepFor, or for keepIfShortFor if another lacks memory.
	keepFor        = 10 * time.Minute
	keepIfShortFor = 30 * time.Second
	sweepEvery     = 5 * time.Second
)

// gate runs the refreshes of one topic in turn.
type gate struct {
	index *index // belongs to the goroutine that runs the refreshes

	// These are guarded by Finder.mu.
	next    *refresh // has not begun yet; nil if no look-up is waiting
	running bool
	used    time.Time
}

// refresh is shared by the look-ups that arrive before it begins.
type refresh struct {
	done chan struct{}
	view *view
	err  error
}

// awaitView returns the view of a refresh that begins after the call.
func (f *Finder) awaitView(ctx context.Context, topic string) (*view, error) {
	x, r := f.nextRefresh(topic)
	if r == nil {
		return nil, f.ctx.Err()
	}
	select {
	case <-r.done:
		return r.view, r.err
	case <-ctx.Done():
		return nil, fmt.Errorf("still %s: %w", x.currentStep(), ctx.Err())
	}
}

// nextRefresh returns nil once the finder has stopped.
func (f *Finder) nextRefresh(topic string) (*index, *refresh) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ctx.Err() != nil {
		return nil, nil
	}

	g := f.gates[topic]
	if g == nil {
		g = &gate{index: newIndex(f, topic)}
		f.gates[topic] = g
	}
	g.used = f.now()

	if g.next == nil {
		g.next = &refresh{done: make(chan struct{})}
	}
	if !g.running {
		g.running = true
		f.running.Go(func() { f.runRefreshes(g) })
	}
	return g.index, g.next
}

// runRefreshes runs a topic's refreshes until no look-up is waiting.
func (f *Finder) runRefreshes(g *gate) {
	for r := f.takeRefresh(g); r != nil; r = f.takeRefresh(g) {
		ctx, cancel := context.WithTimeout(f.ctx, refreshTimeout)
		r.view, r.err = g.index.refresh(ctx)
		cancel()

		f.Observer.KeyIndexResized(f.memory.used.Load())
		close(r.done)
	}
}

func (f *Finder) takeRefresh(g *gate) *refresh {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := g.next
	g.next = nil
	g.running = r != nil
	return r
}

// Run frees the indexes of unused topics until ctx ends, and then stops the refreshes.
func (f *Finder) Run(ctx context.Context) {
	for tick := time.Tick(sweepEvery); ; {
		select {
		case <-tick:
			f.forgetUnused()
		case <-ctx.Done():
			f.close()
			return
		}
	}
}

func (f *Finder) close() {
	f.mu.Lock()
	f.stop()
	f.mu.Unlock()
	f.running.Wait()
}

func (f *Finder) forgetUnused() {
	keep := keepFor
	if f.memory.refused.Swap(false) {
		keep = keepIfShortFor
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	for topic, g := range f.gates {
		if !g.running && f.now().Sub(g.used) > keep {
			g.index.account.settle(0)
			delete(f.gates, topic)
		}
	}
	f.Observer.KeyIndexResized(f.memory.used.Load())
}
