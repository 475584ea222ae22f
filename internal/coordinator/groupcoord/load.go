package groupcoord

import (
	"fmt"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/coordinator/group"
)

// load reads the group from Redis, claiming it if it exists, and serves the waiting requests.
func (e *entry) load() {
	defer e.c.wg.Done()
	began, generation := e.c.Now(), e.c.Cluster.MembershipGeneration()
	server := e.c.Server()
	r, err := e.read()
	e.c.Observer.Loaded(e.c.Now().Sub(began), err)
	if err != nil {
		e.c.Log.Warn("cannot load a group", "group", e.name, "error", err)
		e.lockAndEvict(coordinatorError(err))
		return
	}
	if err := e.c.checkCoordinator(e.name); err != nil { // the waiting requests may have been retried elsewhere
		e.lockAndEvict(err)
		return
	}
	e.mu.Lock()
	if e.state == loading {
		e.state, e.checked = loaded, generation
		e.group, e.offsets = r.group, r.offsets
		if r.claimed {
			e.setClaim(r.token, r.writers)
			e.takenOver = e.c.Now()
		}
		e.applyPending(PendingChanges{Added: r.pending})
		e.restoreCommits(r.writers, server)
		if r.unreadable != nil {
			e.push(&op{save: r.unreadable, done: func(*entry, error) {}})
		}
		waiting := e.waiting
		e.waiting = nil
		var out group.Effects
		e.group.Tick(e.c.Now(), e.c.Cluster.Image(), &out) // gives the group the topics before any request
		e.applyEffects(&out)
		for _, f := range waiting {
			e.serve(f)
		}
		e.afterEvent()
	}
	e.unlock()
}

// serve calls f, or makes it wait if an earlier request has started deleting the group.
func (e *entry) serve(f entryFunc) {
	if e.state == deleting {
		e.waiting = append(e.waiting, f)
		return
	}
	f(e, nil)
}

// loadedGroup is the result of reading a group from the store.
type loadedGroup struct {
	group   *group.Group
	offsets map[TopicPartition]Offset
	pending []PendingOffset
	claimed bool
	token   Token
	writers Writers
	// unreadable removes the stored members if they could not be decoded. Otherwise it is nil.
	unreadable *group.Changes
}

func (e *entry) read() (loadedGroup, error) {
	r := loadedGroup{offsets: map[TopicPartition]Offset{}}
	exists, err := e.c.Store.Exists(e.c.work, e.name)
	if err != nil {
		return r, fmt.Errorf("check whether group %q exists: %w", e.name, err)
	}
	if !exists {
		r.group = group.New(e.name, &e.c.set.Group, e.c.Now())
		return r, nil
	}
	token, found, err := e.c.Store.Claim(e.c.work, e.name)
	if err != nil {
		return r, fmt.Errorf("claim group %q: %w", e.name, err)
	}
	// Start the sessions only now: claiming may be slow, and no heartbeats are served meanwhile.
	r.group, err = group.Restore(e.name, e.c.settingsOf(e.name), found.Group, e.sessionStart(&found))
	if err != nil {
		// Members can rejoin, but the group must keep its offsets and remain deletable.
		e.c.Log.Error("cannot read the members of a group: they have to join again", "group", e.name, "error", err)
		r.unreadable = &group.Changes{
			Generation: found.Group.Generation, Gone: slices.Sorted(maps.Keys(found.Group.Members)),
		}
		found.Group = group.Stored{Generation: found.Group.Generation}
		r.group, err = group.Restore(e.name, &e.c.set.Group, found.Group, e.c.Now())
		if err != nil {
			return r, fmt.Errorf("restore group %q: %w", e.name, err)
		}
	}
	r.token, r.claimed = token, true
	r.pending = found.Pending
	r.writers = found.Writers
	for _, o := range found.Offsets {
		r.offsets[o.TopicPartition] = o
	}
	return r, nil
}
