package redisstream

import (
	"strconv"
	"strings"
)

// Keys are the names of one partition's keys. All map to one Cluster slot, because the others have the stream's name as
// their hash tag.
type Keys struct {
	Stream       string // always the open segment
	Leader       string // hash: owner, token, topic, epoch; as a tombstone: deleted, floor
	Segments     string // hash: the registry
	Epochs       string // hash: leader epoch -> last sequence before it
	Rewrite      string // stream: the output of a compaction rewrite, until it replaces the original
	Dictionaries string // hash: id -> zstd dictionary, for the compressed values in the streams
	prefix       string
}

// StreamKey returns the key of a partition's open segment.
func StreamKey(namespace, topic string, partition int32) string {
	return namespace + ":storage:local:" + topic + ":" + strconv.Itoa(int(partition))
}

// NewKeys names the keys of a topic's partition. Topic names have neither colons nor braces.
func NewKeys(namespace, topic string, partition int32) Keys {
	stream := StreamKey(namespace, topic, partition)
	tag := "{" + stream + "}"
	prefix := namespace + ":storage:"
	return Keys{
		Stream:       stream,
		Leader:       prefix + "leader:" + tag,
		Segments:     prefix + "segments:" + tag,
		Epochs:       prefix + "epochs:" + tag,
		Rewrite:      prefix + "compact:" + tag,
		Dictionaries: prefix + "zdict:" + tag,
		prefix:       prefix,
	}
}

// ParseLeaderKey returns the partition whose Keys.Leader is key, if there is one.
func ParseLeaderKey(namespace, key string) (topic string, partition int32, ok bool) {
	name, ok := strings.CutPrefix(key, namespace+":storage:leader:{"+namespace+":storage:local:")
	topic, number, _ := strings.Cut(name, ":")
	index, err := strconv.ParseInt(strings.TrimSuffix(number, "}"), 10, 32)
	return topic, int32(index), ok && err == nil
}

// SlotKey implements redisio.Slotted.
func (k Keys) SlotKey() string { return k.Stream }

// State is the hash that appends under a token update along with their records. It holds the lease expiry, the last id,
// the producer state and the time index.
func (k Keys) State(token string) string {
	return k.prefix + "state:{" + k.Stream + "}:" + token
}

// Aborts is the stream that indexes aborted transactions by the offset of their marker.
func (k Keys) Aborts() string { return k.prefix + "aborts:{" + k.Stream + "}" }

// Shares is the hash with the delivery state of the partition's share groups.
func (k Keys) Shares() string { return k.prefix + "shares:{" + k.Stream + "}" }

// Segment is the stream of sealed segment n.
func (k Keys) Segment(n int64) string {
	return k.prefix + "segment:{" + k.Stream + "}:" + strconv.FormatInt(n, 10)
}

// Times is the time index of sealed segment n.
func (k Keys) Times(n int64) string {
	return k.prefix + "times:{" + k.Stream + "}:" + strconv.FormatInt(n, 10)
}
