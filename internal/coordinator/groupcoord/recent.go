package groupcoord

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/group"
)

// CommitMemory is how long a commit is kept for storing it again.
const CommitMemory = 5 * time.Minute

var errRedisChanged = fmt.Errorf("%w: redis has restarted or failed over", group.ErrCoordinatorUnavailable)

// recentCommits holds the commits that this broker has acknowledged lately, so that it can store them again if Redis
// goes back in time. They outlive their group's entry. Commits of transactions are left out: their records are not
// restored either. It is safe for concurrent use.
type recentCommits struct {
	mu      sync.Mutex
	byGroup map[string]map[TopicPartition]recentCommit
}

type recentCommit struct {
	Offset
	writers Writers // its own claim, and those before it
	server  string  // that is known to have it
}

// note takes in an op that a server has stored.
func (r *recentCommits) note(name string, o *op, writers Writers, server string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if o.remove {
		delete(r.byGroup, name)
		return
	}
	commits := r.byGroup[name]
	for _, p := range o.removed {
		delete(commits, p)
	}
	for _, offset := range o.set {
		if o.transactional {
			delete(commits, offset.TopicPartition)
			continue
		}
		if commits == nil {
			commits = map[TopicPartition]recentCommit{}
			r.byGroup[name] = commits
		}
		commits[offset.TopicPartition] = recentCommit{offset, writers, server}
	}
}

// lost compares a group's commits with the offsets that a server has, and returns those that it has lost. On the
// server that stored a commit, only another coordinator can have removed it.
func (r *recentCommits) lost(
	name string, stored map[TopicPartition]Offset, writers Writers, server string,
) (lost []Offset) {
	r.mu.Lock()
	defer r.mu.Unlock()
	commits := r.byGroup[name]
	for p, commit := range commits {
		found, exists := stored[p]
		outdated := !exists || writers.ForkFrom(commit.writers).Outdated(&found, &commit.Offset)
		switch {
		case exists && found.CommitMs == commit.CommitMs && found.Offset == commit.Offset.Offset:
			commits[p] = recentCommit{found, commit.writers, server}
		case outdated && commit.server != server:
			lost = append(lost, commit.Offset)
		default:
			delete(commits, p)
		}
	}
	return lost
}

// unchecked lists the groups with commits that a server is not known to have.
func (r *recentCommits) unchecked(server string) (names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, commits := range r.byGroup {
		for _, commit := range commits {
			if commit.server != server {
				names = append(names, name)
				break
			}
		}
	}
	return names
}

// expire forgets the commits before a time.
func (r *recentCommits) expire(before time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, commits := range r.byGroup {
		maps.DeleteFunc(commits, func(_ TopicPartition, c recentCommit) bool { return c.CommitMs < before.UnixMilli() })
		if len(commits) == 0 {
			delete(r.byGroup, name)
		}
	}
}

// restoreCommits queues the commits that Redis has lost, ahead of the group's first request.
func (e *entry) restoreCommits(writers Writers, server string) {
	e.server = server
	lost := e.c.recent.lost(e.name, e.offsets, writers, server)
	if len(lost) > 0 {
		e.c.Log.Warn("redis went back in time: storing a group's commits again", "group", e.name, "offsets", len(lost))
		e.group.MarkExisting() // its members would stop on GROUP_ID_NOT_FOUND, instead of joining again
		e.push(&op{set: lost, done: func(e *entry, err error) {
			if err != nil {
				e.server = "" // so that checkCommits tries again
			}
		}})
	}
}

// checkCommits loads the groups again whose commits a new Redis server may lack. It reports whether there were none.
func (c *Coordinator) checkCommits(server string) (done bool) {
	c.recent.expire(c.Now().Add(-CommitMemory))
	names := c.recent.unchecked(server)
	for _, name := range names {
		c.with(name, func(e *entry, err error) {
			if err == nil && e.server != server && !e.writing {
				e.evict(errRedisChanged)
			}
		})
	}
	return len(names) == 0
}
