package groupcoord

import (
	"context"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/group"
)

// catchUpInterval is how often Run checks for groups to load or release.
const catchUpInterval = 500 * time.Millisecond

// Run loads the groups that this broker coordinates, then expires offsets and mirrors commits until ctx ends. It also
// loads groups that move to this broker, and reloads those that were evicted after a failure.
func (c *Coordinator) Run(ctx context.Context) {
	c.catchUp(ctx)
	watch := time.NewTicker(catchUpInterval)
	defer watch.Stop()
	check := time.NewTicker(c.set.CheckInterval)
	defer check.Stop()
	var mirror <-chan time.Time // nil unless mirroring is on
	if c.Mirror != nil && c.set.MirrorEvery > 0 {
		ticker := time.NewTicker(c.set.MirrorEvery)
		defer ticker.Stop()
		mirror = ticker.C
	}
	checked := c.Server()
	for {
		select {
		case <-ctx.Done():
			return
		case <-watch.C:
			c.catchUp(ctx)
			if server := c.Server(); server != checked && c.checkCommits(server) {
				checked = server
			}
		case <-check.C:
			c.recent.expire(c.Now().Add(-CommitMemory))
			c.Expire(ctx)
		case <-mirror:
			c.mirror(ctx)
		}
	}
}

// Expire removes offsets past their retention, offsets of deleted topics, and groups without members or offsets.
func (c *Coordinator) Expire(ctx context.Context) {
	if err := c.Cluster.RefreshTopics(ctx); err != nil { // a new topic would look deleted
		c.Log.Debug("cannot expire offsets", "error", err) // the heartbeat reports outages
		return
	}
	for _, e := range c.all() {
		if c.checkCoordinator(e.name) != nil {
			e.lockAndEvict(group.ErrNotCoordinator)
			continue
		}
		e.mu.Lock()
		if e.state == loaded {
			e.expire(c.Cluster.Image())
			e.afterEvent()
		}
		e.unlock()
	}
}

// expire queues the removal of one group's expired offsets, or of the whole group.
func (e *entry) expire(image group.Image) {
	if e.pruneShareTopics(image) {
		return
	}
	removed := e.expired(e.c.Now(), image)
	left := len(e.offsets) - len(removed) + len(e.pending)
	if left == 0 && e.group.Size() == 0 && e.claimed && len(e.queue) == 0 && !e.writing && e.idle() {
		e.remove(func(error) {})
	} else if len(removed) > 0 {
		e.push(&op{removed: removed, done: func(*entry, error) {}})
	}
	if len(removed) > 0 {
		e.c.Observer.Expired(len(removed))
	}
}

// idle reports whether no request is waiting for a response.
func (e *entry) idle() bool {
	return len(e.responders) == 0
}

// expired lists the offsets that have expired under KIP-211, or whose topic was deleted.
func (e *entry) expired(now time.Time, image group.Image) []TopicPartition {
	d := e.group.Summary()
	var removed []TopicPartition
	committing := e.committing()
	for p, o := range e.offsets {
		if committing[p] || len(e.pending[p]) > 0 { // the removal would follow the commit and delete the new offset
			continue
		}
		if topicDeleted(o, image, now) || e.retentionExpired(o, d, now) {
			removed = append(removed, p)
		}
	}
	return removed
}

// restoreGrace is how long a commit may precede its topic. A restore writes the commits first, so that no consumer
// finds the topic without them.
const restoreGrace = 5 * time.Minute

// topicDeleted reports whether the topic that an offset was committed for is gone for good.
func topicDeleted(o Offset, image group.Image, now time.Time) bool {
	t, exists := image.Topic(o.Topic)
	if exists {
		return t.ID != o.TopicID
	}
	return now.Sub(time.UnixMilli(o.CommitMs)) >= restoreGrace
}

// committing returns the partitions with a commit that is not stored yet.
func (e *entry) committing() map[TopicPartition]bool {
	partitions := map[TopicPartition]bool{}
	for _, o := range slices.Concat(e.storing, e.queue) {
		for i := range o.set {
			partitions[o.set[i].TopicPartition] = true
		}
	}
	return partitions
}

// retentionExpired reports whether an offset's retention has passed. For an empty group, retention counts from when the
// last member left. It counts from the commit if the group never had members, or if no member subscribes to the topic.
func (e *entry) retentionExpired(o Offset, d group.Description, now time.Time) bool {
	if o.ExpireMs > 0 {
		return now.UnixMilli() >= o.ExpireMs
	}
	since := time.UnixMilli(o.CommitMs)
	switch {
	case e.group.Size() > 0:
		subscriptionsKnown := d.Type != group.Classic || d.ProtocolType == consumerProtocol
		if d.State != group.Stable || !subscriptionsKnown || e.group.Subscribed(o.Topic) {
			return false
		}
	case d.ProtocolType != "":
		if d.Since.After(since) {
			since = d.Since
		}
	}
	return now.Sub(since) >= e.c.set.Retention
}
