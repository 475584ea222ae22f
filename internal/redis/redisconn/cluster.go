package redisconn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

const (
	// Intervals between two readings of the topology.
	quietPoll    = 5 * time.Second
	troubledPoll = 250 * time.Millisecond
	minPoll      = 20 * time.Millisecond
	// stragglerWait is how long other servers get to respond after the first one has.
	stragglerWait = 200 * time.Millisecond
)

// Redirected reports whether an error reply means that the command was not run because its slot has moved or is migrating.
func Redirected(reply resp.Error) bool {
	code := reply.Code()
	return code == "MOVED" || code == "ASK" || code == "TRYAGAIN"
}

// Observe refreshes the slot map in the background if an error reply suggests that it is outdated.
func (t *Topology) Observe(reply resp.Error) {
	switch reply.Code() {
	case "MOVED":
		t.refresh(string(reply[strings.LastIndexByte(string(reply), ' ')+1:]))
	case "CLUSTERDOWN", "READONLY":
		t.refresh("")
	}
}

func (t *Topology) refresh(consult string) {
	select {
	case t.stale <- consult:
	default:
	}
}

// clusterWatcher keeps a Topology's slot map current. One goroutine uses it.
type clusterWatcher struct {
	topology    *Topology
	view        clusterView
	idle        map[string]chan *informant // by address; empty while the node is being asked
	turn        int
	failedSince time.Time // zero unless the Cluster and this process agree that some primaries are down
}

func (t *Topology) followCluster(ctx context.Context) error {
	w := &clusterWatcher{topology: t, idle: map[string]chan *informant{}}
	err := w.survey(ctx, t.opts.Seeds)
	t.running.Go(func() { w.run(ctx) })
	return err
}

func (w *clusterWatcher) run(ctx context.Context) {
	defer w.disconnectExcept(nil)
	t := w.topology
	for last := time.Now(); sleep(ctx, minPoll); {
		consult := ""
		select {
		case <-ctx.Done():
			return
		case consult = <-t.stale:
		case <-time.After(troubledPoll):
			if !t.troubled() && w.failedSince.IsZero() && time.Since(last) < quietPoll {
				continue
			}
		}
		known := slices.Concat(w.view.nodes, t.opts.Seeds)
		w.disconnectExcept(known)
		w.turn++
		// The source of the current view is asked too, so that a node that lags behind cannot set the map back.
		err := w.survey(ctx, []string{consult, w.view.source, known[w.turn%len(known)]})
		if err != nil {
			err = w.survey(ctx, known)
		}
		if err != nil {
			t.log.Debug("cannot read the slot map", "error", err) // clients report the outage
		}
		last = time.Now()
	}
}

// surveyed is one node's response.
type surveyed struct {
	view clusterView
	err  error
}

// survey asks nodes at once and adopts the newest view.
func (w *clusterWatcher) survey(ctx context.Context, addresses []string) error {
	results, pending := make(chan surveyed, len(addresses)), 0
	for _, address := range slices.Compact(slices.Sorted(slices.Values(addresses))) {
		if address != "" && address[0] != ':' && w.ask(ctx, address, results) {
			pending++
		}
	}
	var views []clusterView
	var failures []error
	var enough <-chan time.Time
	if w.view.source != "" {
		enough = time.After(2 * stragglerWait) // others are asked in place of frozen nodes
	}
	for ; pending > 0; pending-- {
		select {
		case <-enough:
			pending = 0
		case r := <-results:
			if r.err != nil {
				failures = append(failures, r.err)
			} else if views = append(views, r.view); len(views) == 1 {
				enough = time.After(stragglerWait)
			}
		}
	}
	if len(views) == 0 {
		return cmp.Or(errors.Join(failures...), errNoReply)
	}
	w.adopt(slices.MaxFunc(views, compareViews))
	return nil
}

// ask starts reading a node's view, unless its previous response is outstanding.
func (w *clusterWatcher) ask(ctx context.Context, address string, results chan<- surveyed) bool {
	idle := w.idle[address]
	if idle == nil {
		n := &informant{opts: w.topology.opts, mode: modeCluster}
		n.opts.Address = address
		idle = make(chan *informant, 1)
		idle <- n
		w.idle[address] = idle
	}
	if len(idle) == 0 {
		return false
	}
	n := <-idle
	w.topology.running.Go(func() {
		var view clusterView
		replies, err := n.ask(ctx, []string{"CLUSTER", "INFO"}, []string{"CLUSTER", "SLOTS"})
		idle <- n
		if err == nil {
			view, err = parseClusterView(address, replies[0].Str, replies[1])
		}
		if strings.Contains(string(errorReply(err)), "cluster support disabled") {
			err = settingErrorf("%s is not a Redis Cluster node: set korvet.redis.cluster=false", address)
		} else if err != nil {
			err = fmt.Errorf("read the slot map from %s: %w", address, err)
		}
		results <- surveyed{view, err}
	})
	return true
}

func (w *clusterWatcher) adopt(v clusterView) {
	if !slices.Equal(v.slots, w.view.slots) {
		var primaries []string
		for _, r := range v.slots {
			primaries = append(primaries, r.primary)
		}
		w.topology.setPrimaries(primaries, v.slots)
	}
	w.view = v
	w.noteFailed(time.Now())
}

func (w *clusterWatcher) disconnectExcept(keep []string) {
	for address, idle := range w.idle {
		if !slices.Contains(keep, address) {
			delete(w.idle, address)
			w.topology.running.Go(func() { (<-idle).close() })
		}
	}
}
