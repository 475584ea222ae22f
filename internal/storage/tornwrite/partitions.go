package tornwrite

import (
	"context"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// partition is what a sweep remembers of one partition.
type partition struct {
	topic string
	index int32
	keys  redisstream.Keys

	open         int64   // the number of the open segment
	restructured []int64 // the numbers of the streams that stream.lua must copy
}

// sweepPartitions runs partition.lua on every partition of the server.
func (s *sweep) sweepPartitions(ctx context.Context) (all []*partition, _ error) {
	for key := range s.keys {
		topic, index, isLeader := redisstream.ParseLeaderKey(s.Namespace, key)
		if isLeader {
			all = append(all, &partition{topic: topic, index: index, keys: redisstream.NewKeys(s.Namespace, topic, index)})
		}
	}

	for partitions := range slices.Chunk(all, pipelineLength) {
		var reads [][]string
		for _, p := range partitions {
			reads = append(reads, []string{"HGETALL", p.keys.Leader}, []string{"HGETALL", p.keys.Segments})
		}
		hashes, err := s.doAll(ctx, reads...)
		if err != nil {
			return nil, err
		}

		var calls []scriptCall
		for i, p := range partitions {
			calls = append(calls, s.plan(p, hashes[2*i], hashes[2*i+1]))
		}
		results, err := s.evalAll(ctx, partitionScript, calls...)
		if err != nil {
			return nil, err
		}
		for i, p := range partitions {
			s.report(p, results[i].Elems)
		}
	}
	return all, nil
}

// plan returns the call of partition.lua, and updates the keys that are left for protectKeys.
func (s *sweep) plan(p *partition, leaderHash, registryHash resp.Value) scriptCall {
	leader := map[string]string{}
	leaderHash.Pairs(func(field string, value resp.Value) { leader[field] = value.Str })
	registry, _ := redisstream.ParseRegistry(registryHash) // The partition's leader reports a damaged one.
	p.open = registry.Open

	k := p.keys
	keys := []string{
		k.Stream, k.Leader, k.Segments, k.Epochs, k.State(leader["token"]), k.State(leader["fencing"]),
		k.Aborts(), k.Segment(p.open), k.Rewrite, s.spareKey(k.Stream), s.streamCopyKey(p),
	}
	for _, key := range slices.Concat(keys, registry.Streams(k)) {
		delete(s.keys, key)
	}
	for _, segment := range mayHoldTornAppend(registry.Segments, leader["gap"]) {
		keys = append(keys, k.Segment(segment.Number))
	}

	if s.protect {
		p.restructured = redisstream.RestructuredStreams(registryHash)
	}
	if len(p.restructured) > 0 {
		// A torn move may have renamed each of these streams to a number that is still unused.
		for n := range int64(len(p.restructured)) + 1 {
			s.keys[k.Segment(p.open+n)] = true
			s.keys[k.Times(p.open+n)] = true
		}
	}

	args := []string{s.primary.RunID, leader["token"], redisio.Decimal(p.open), flag(s.protect), p.restructuredAt(0)}
	return scriptCall{keys: keys, args: args}
}

// mayHoldTornAppend returns the sealed segments that border on the end of the log or on a fence's gap. The others are
// left alone, because Redis Flex may have them on flash.
func mayHoldTornAppend(segments []redisstream.Segment, gap string) (found []redisstream.Segment) {
	before, _, _ := strings.Cut(gap, " ")
	gapStart, err := redisstream.ParseID(before)
	hasGap := err == nil

	for i, segment := range segments {
		isLast := i == len(segments)-1
		previousEndsBefore := i == 0 || segments[i-1].LastMs <= gapStart.Ms
		if isLast || hasGap && previousEndsBefore && segments[i+1].FirstMs > gapStart.Ms {
			found = append(found, segment)
		}
	}
	return found
}

// report takes the result of partition.lua.
func (s *sweep) report(p *partition, result []resp.Value) {
	if len(result) != 3 {
		return
	}

	if removed := result[0].Int; removed > 0 {
		s.log.Warn("removed the beginning of an append that an earlier crash of Redis had torn",
			"topic", p.topic, "partition", p.index, "entries", removed)
	}
	if damaged := result[1].Int == 1; damaged {
		s.log.Error("records may be lost: Redis crashed during a compaction or merge, and restarted again before "+
			"the partition was protected", "topic", p.topic, "partition", p.index)
		last, _ := redisstream.ParseID(result[2].Str)
		s.OnDamage(Damage{Topic: p.topic, Partition: p.index, End: redisstream.EndOffset(last.Seq)})
	}
}

func flag(set bool) string {
	if set {
		return "1"
	}
	return "0"
}
