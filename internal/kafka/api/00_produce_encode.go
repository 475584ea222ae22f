package api

import (
	"errors"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// produceResponse encodes the response to a finished Produce request.
type produceResponse produceCall

// Failed implements server.Failed.
func (p *produceResponse) Failed() bool {
	for i := range p.partitions {
		if p.partitions[i].err != nil {
			return true
		}
	}
	return false
}

// AppendTo implements server.Response.
func (p *produceResponse) AppendTo(dst []byte) []byte {
	version := p.call.version()
	flexible := version >= 9
	dst = noTags(dst, flexible) // response header
	dst = appendArrayLen(dst, p.topicCount(), flexible)
	var leaders leaderHints
	for i, at := 0, 0; i < len(p.topics); i++ {
		t := &p.topics[i]
		parts := p.partitions[at : at+t.count]
		at += t.count
		kept := countKept(parts)
		if kept == 0 {
			continue
		}
		if version >= 13 {
			dst = append(dst, t.id[:]...)
		} else {
			dst = appendString(dst, t.name, flexible)
		}
		dst = appendArrayLen(dst, kept, flexible)
		for j := range parts {
			if !parts[j].dropped {
				dst = p.appendPartition(dst, &parts[j], version, &leaders)
			}
		}
		dst = noTags(dst, flexible)
	}
	if version >= 1 {
		dst = appendInt32(dst, p.call.throttleMs())
	}
	if flexible {
		dst = leaders.appendEndpoints(dst)
	}
	return dst
}

// topicCount counts the topics in the response, which omits a topic if all of its partitions were dropped.
func (p *produceResponse) topicCount() int {
	n := 0
	for i, at := 0, 0; i < len(p.topics); i++ {
		if countKept(p.partitions[at:at+p.topics[i].count]) > 0 {
			n++
		}
		at += p.topics[i].count
	}
	return n
}

func countKept(parts []producePartition) int {
	n := 0
	for i := range parts {
		if !parts[i].dropped {
			n++
		}
	}
	return n
}

func (p *produceResponse) appendPartition(
	dst []byte, part *producePartition, version int16, leaders *leaderHints,
) []byte {
	flexible := version >= 9
	dst = appendInt32(dst, part.index)
	dst = appendInt16(dst, errorCode(part.err))
	dst = appendInt64(dst, part.result.BaseOffset)
	if version >= 2 {
		dst = appendInt64(dst, part.result.AppendTime)
	}
	if version >= 5 {
		dst = appendInt64(dst, part.result.LogStartOffset)
	}
	if version >= 8 {
		dst = appendRecordErrors(dst, part.err, flexible)
		dst = appendNullableString(dst, errorMessage(part.err), flexible)
	}
	if !flexible {
		return dst
	}
	if version >= 10 && errors.Is(part.err, partition.ErrNotLeader) {
		if h, ok := p.handler.redirects.leaderHint(p.call, part.view, part.index); ok {
			dst = appendUvarint(dst, 1)
			return leaders.append(dst, 0, h)
		}
	}
	return append(dst, 0)
}

func appendRecordErrors(dst []byte, err error, flexible bool) []byte {
	indexes, reasons := recordErrors(err)
	dst = appendArrayLen(dst, len(indexes), flexible)
	for n, i := range indexes {
		dst = appendInt32(dst, i)
		dst = appendNullableString(dst, &reasons[min(n, len(reasons)-1)], flexible)
		dst = noTags(dst, flexible)
	}
	return dst
}

// leaderHint identifies a partition's current leader (KIP-951).
type leaderHint struct {
	node  metadata.Node
	epoch int32
}

// leaderHints collects the brokers named by the hints in one response.
type leaderHints struct{ nodes []metadata.Node }

// append appends the tagged field CurrentLeader, whose number is tag.
func (l *leaderHints) append(dst []byte, tag int, h leaderHint) []byte {
	known := false
	for _, n := range l.nodes {
		known = known || n.ID == h.node.ID
	}
	if !known {
		l.nodes = append(l.nodes, h.node)
	}
	dst = appendUvarint(dst, tag)
	dst = appendUvarint(dst, 4+4+1)
	dst = appendInt32(dst, h.node.ID)
	dst = appendInt32(dst, h.epoch)
	return append(dst, 0)
}

// appendEndpoints appends the response's final tag section, with NodeEndpoints (tag 0) if there were any hints.
func (l *leaderHints) appendEndpoints(dst []byte) []byte {
	if len(l.nodes) == 0 {
		return append(dst, 0)
	}
	field := appendArrayLen(nil, len(l.nodes), true)
	for _, n := range l.nodes {
		field = appendInt32(field, n.ID)
		field = appendString(field, n.Host, true)
		field = appendInt32(field, n.Port)
		field = appendNullableString(field, nil, true) // rack
		field = append(field, 0)
	}
	dst = appendUvarint(dst, 1)
	dst = appendUvarint(dst, 0)
	dst = appendUvarint(dst, len(field))
	return append(dst, field...)
}
