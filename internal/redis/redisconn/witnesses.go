package redisconn

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/rueidis"
)

const (
	// witnessPause is how long a primary must have lacked its replica before witnesses count. A failover that was
	// under way has been announced by then.
	witnessPause = 2 * time.Second
	// hostedPause replaces the witnesses where korvet knows only the primary's address.
	hostedPause = 10 * time.Second
)

// consultWitnesses lets a primary continue with half of the servers, such as without its only replica. A primary that
// is cut off sees its replicas leave too, so others must confirm that they still reach it.
func (r *replicaTracker) consultWitnesses(ctx context.Context, s *replicaState) error {
	if !s.needsWitnesses() {
		return nil
	}
	witnessed, err := r.witnessed(ctx, s.shortSince)
	if err != nil || !witnessed {
		return err
	}
	r.update(func(current *replicaState) { current.witnessed = current.shortSince == s.shortSince })
	r.endpoint.log.Warn("writes continue with half of the Redis servers: another failure may lose acknowledged records",
		"in_sync", s.inSync, "replicas", s.known)
	return nil
}

func (r *replicaTracker) witnessed(ctx context.Context, shortSince time.Time) (bool, error) {
	t, after := r.topology, shortSince.Add(witnessPause)
	if t.opts.Sentinel.Master != "" {
		return sentinelsReached(t.sentinelReports(), len(t.opts.Sentinel.Nodes), r.endpoint.Address(), after), nil
	}
	if t.opts.Cluster {
		asked := time.Now()
		replies, err := r.conn.call(ctx, []string{"TIME"}, []string{"CLUSTER", "NODES"})
		if err != nil {
			return false, err
		}
		if clock, nodes := replies[0].Elems, replies[1]; len(clock) == 2 && nodes.Err() == nil {
			seconds, _ := strconv.ParseInt(clock[0].Str, 10, 64)
			micros, _ := strconv.ParseInt(clock[1].Str, 10, 64)
			onServerClock := time.Unix(seconds, micros*1000).Add(after.Sub(asked))
			return asked.After(after) && primariesReached(nodes.Str, onServerClock), nil
		}
	}
	return r.promoted || time.Since(shortSince) >= hostedPause, nil
}

// sentinelsReached reports whether a majority of the Sentinels have had a reply from a primary after a time, and none
// is replacing it.
func sentinelsReached(reports []sentinelReport, sentinels int, primary string, after time.Time) bool {
	reached := 0
	for _, r := range reports {
		if r.failingOver && r.at.After(after) {
			return false
		}
		if r.primary == primary && r.reached.After(after) {
			reached++
		}
	}
	return 2*reached > sentinels
}

// primariesReached reports whether a Cluster node has heard from a majority of the primaries, itself included, after a
// time on its own clock. nodes is its reply to CLUSTER NODES.
func primariesReached(nodes string, after time.Time) bool {
	const flagsField, pongField, firstSlotField = 2, 5, 8
	primaries, reached := 0, 0
	for line := range strings.Lines(nodes) {
		fields := strings.Fields(line)
		if len(fields) <= firstSlotField { // only primaries with slots vote
			continue
		}
		primaries++
		myself := slices.Contains(strings.Split(fields[flagsField], ","), "myself")
		pongMs, _ := strconv.ParseInt(fields[pongField], 10, 64)
		if myself || pongMs > after.UnixMilli() {
			reached++
		}
	}
	return 2*reached > primaries
}

// SharesOutage reports whether a client that cannot write is probably not alone in that. With Sentinel, most Sentinels
// respond and have no reply from the primary either. In a Cluster, most shards respond.
func SharesOutage(c rueidis.Client) bool {
	own, ok := c.(*client)
	if !ok {
		return false
	}
	t, agreeing := own.topology, 0
	if t.opts.Cluster {
		for _, e := range t.Primaries() {
			if !e.unreachable() {
				agreeing++
			}
		}
		return len(t.Primaries()) > 1 && 2*agreeing > len(t.Primaries())
	}
	const silence = 2 * sentinelPoll
	for _, r := range t.sentinelReports() {
		if time.Since(r.at) < silence && r.at.Sub(r.reached) > silence {
			agreeing++
		}
	}
	return 2*agreeing > len(t.opts.Sentinel.Nodes)
}
