package groupcoord

import (
	"context"
	"errors"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/group"
)

// Join handles a JoinGroup. done is called once, when the rebalance completes or is abandoned. While the store refuses
// writes, a join fails at once, because it would start a rebalance that cannot complete.
func (c *Coordinator) Join(name string, req group.JoinRequest, done func(group.JoinResponse)) {
	refuse := func(err error) {
		done(group.JoinResponse{Err: err, Generation: -1, MemberID: req.MemberID})
	}
	if name == "" {
		refuse(group.ErrInvalidGroupID)
		return
	}
	if err := c.checkCoordinator(name); err != nil {
		c.drop(name, err)
		refuse(err)
		return
	}
	go func() {
		if err := c.checkWritable(name); err != nil {
			refuse(err)
			return
		}
		c.with(name, func(e *entry, err error) {
			if err != nil {
				refuse(err)
				return
			}
			var out group.Effects
			e.group.Join(c.Now(), req, e.ticket(done), &out)
			e.applyEffects(&out)
		})
	}()
}

// writableCheckTimeout bounds a join's check that the store accepts writes. If the store does not respond, the join
// proceeds.
const writableCheckTimeout = time.Second

// checkWritable returns an error only if the store explicitly refuses writes.
func (c *Coordinator) checkWritable(name string) error {
	ctx, cancel := context.WithTimeout(c.work, writableCheckTimeout)
	defer cancel()
	err := c.Store.CheckWritable(ctx, name)
	if err != nil && !errors.Is(err, ErrRefused) {
		return nil
	}
	c.Observer.Stored(err)
	if err == nil {
		return nil
	}
	c.Log.Debug("refusing a join: the store refuses writes", "group", name, "error", err)
	return coordinatorError(err)
}

// Sync handles a SyncGroup. done is called once, after the assignment is stored.
func (c *Coordinator) Sync(name string, req group.SyncRequest, done func(group.SyncResponse)) {
	c.with(name, func(e *entry, err error) {
		if err != nil {
			done(group.SyncResponse{Err: err})
			return
		}
		var out group.Effects
		e.group.Sync(c.Now(), req, e.ticket(done), &out)
		e.applyEffects(&out)
	})
}

// Heartbeat handles a Heartbeat of the classic protocol.
func (c *Coordinator) Heartbeat(name string, m group.MemberRef, done func(error)) {
	if name == "" {
		done(group.ErrInvalidGroupID)
		return
	}
	c.with(name, func(e *entry, err error) {
		if err == nil {
			err = e.group.Heartbeat(c.Now(), m)
		}
		complete(e, err, done)
	})
}

// Leave removes members. done is called once, after the change is stored.
func (c *Coordinator) Leave(name string, members []group.LeavingMember, done func([]group.LeftMember, error)) {
	if name == "" {
		done(nil, group.ErrInvalidGroupID)
		return
	}
	c.with(name, func(e *entry, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		var out group.Effects
		left := e.group.Leave(c.Now(), members, &out)
		save := out.Save
		e.applyEffects(&out)
		if save == nil {
			e.after(func() { done(left, nil) })
			return
		}
		e.push(&op{done: func(e *entry, err error) { e.after(func() { done(left, err) }) }})
	})
}

// ConsumerHeartbeat handles a ConsumerGroupHeartbeat (KIP-848). done is called once, after any change is stored.
func (c *Coordinator) ConsumerHeartbeat(name string, req group.HeartbeatRequest, done func(group.HeartbeatResponse)) {
	if name == "" {
		done(group.HeartbeatResponse{Err: group.ErrInvalidRequest})
		return
	}
	c.heartbeat(name, (*group.Group).ConsumerHeartbeat, req, done)
}

// StreamsHeartbeat handles a StreamsGroupHeartbeat (KIP-1071). done is called once, after any change is stored.
func (c *Coordinator) StreamsHeartbeat(name string, req group.HeartbeatRequest, done func(group.HeartbeatResponse)) {
	c.heartbeat(name, (*group.Group).StreamsHeartbeat, req, done)
}

// heartbeatFunc is the method of a group that handles one protocol's heartbeats.
type heartbeatFunc func(*group.Group, time.Time, group.Image, group.HeartbeatRequest, group.Ticket, *group.Effects)

// heartbeat passes a heartbeat to a group, with the group's own settings.
func (c *Coordinator) heartbeat(
	name string, handle heartbeatFunc, req group.HeartbeatRequest, done func(group.HeartbeatResponse),
) {
	c.with(name, func(e *entry, err error) {
		if err != nil {
			done(group.HeartbeatResponse{Err: err})
			return
		}
		e.group.Use(c.settingsOf(name))
		var out group.Effects
		handle(e.group, c.Now(), c.Cluster.Image(), req, e.ticket(done), &out)
		e.applyEffects(&out)
	})
}

// settingsOf returns a group's effective settings.
func (c *Coordinator) settingsOf(name string) *group.Settings {
	if c.Own == nil {
		return &c.set.Group
	}
	return c.Own(name, &c.set.Group)
}

// complete calls done after the entry's lock is released, or at once if e is nil.
func complete(e *entry, err error, done func(error)) {
	if e == nil {
		done(err)
		return
	}
	e.after(func() { done(err) })
}
