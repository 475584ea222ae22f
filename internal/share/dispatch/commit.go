package dispatch

import (
	"context"
	"errors"
	"time"

	"github.com/korvet-io/korvet/internal/share/sharestore"
)

// retryPause is the time between two attempts of background work.
const retryPause = 500 * time.Millisecond

// commit is one write of a window.
type commit struct {
	version uint64
	done    chan struct{}
	err     error // set before done is closed
}

// wait returns the outcome of a commit. A nil commit has succeeded.
func (c *commit) wait(ctx context.Context) error {
	if c == nil {
		return nil
	}
	select {
	case <-c.done:
		return c.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// commits tracks the writes of a share-partition, of which one is in flight at a time. It is guarded by
// sharePartition.mu.
type commits struct {
	version       uint64 // of the window; every change raises it
	stored        uint64
	current, next *commit
	retry         *time.Timer
	failing       bool
}

func (c *commits) dirty() bool { return c.stored < c.version }

// commit returns the write that covers a version, and starts it if necessary. It is nil if the version is stored.
func (p *sharePartition) commit(version uint64) *commit {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.commitLocked(version)
}

// flush starts storing the changes so far.
func (p *sharePartition) flush() *commit {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.commitLocked(p.commits.version)
}

func (p *sharePartition) commitLocked(version uint64) *commit {
	c := &p.commits
	switch {
	case version <= c.stored:
		return nil
	case c.current != nil && version <= c.current.version:
		return c.current
	case c.next == nil:
		c.next = &commit{done: make(chan struct{})}
		if c.current == nil {
			p.m.spawn(p.store)
		}
	}
	return c.next
}

// store writes the window until no commit is waiting.
func (p *sharePartition) store() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := &p.commits; c.next != nil; c.current = nil {
		write := c.next
		c.current, c.next = write, nil
		write.version = c.version
		write.err = p.closed
		if write.err == nil {
			encoded := p.window.Encode(p.leaderEpoch)
			began := time.Now()
			p.mu.Unlock()
			write.err = p.m.Store.Write(p.m.work, p.claim, write.version, encoded)
			p.m.Observer.ShareStored(time.Since(began), write.err)
			p.mu.Lock()
			p.stored(write)
		}
		close(write.done)
	}
}

// stored applies the outcome of a write. After a failure the window stays in memory with its locks, and is written
// again, so that an outage of Redis repeats as few records as possible.
func (p *sharePartition) stored(write *commit) {
	c := &p.commits
	switch {
	case write.err == nil:
		if c.failing {
			p.log().Info("a share group's state is stored again")
		}
		c.stored, c.failing = write.version, false
	case errors.Is(write.err, sharestore.ErrStale), p.m.work.Err() != nil:
		p.close(write.err)
	default:
		if !c.failing {
			p.log().Warn("cannot store a share group's state: it gets no records, and its acknowledgements fail",
				"error", write.err)
		}
		c.failing = true
		if c.retry == nil {
			c.retry = time.AfterFunc(retryPause, func() { p.flush() })
		} else {
			c.retry.Reset(retryPause)
		}
	}
}
