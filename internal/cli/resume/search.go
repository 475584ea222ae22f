package resume

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
)

// logAppendTime is the timestamp type of a record whose time the broker has replaced.
const logAppendTime = 1

func digest(key, value []byte) uint64 {
	h := sha256.New()
	h.Write(binary.AppendUvarint(nil, uint64(len(key))))
	h.Write(key)
	h.Write(value)
	return binary.BigEndian.Uint64(h.Sum(nil))
}

// Settle searches the topic for the unknown records, and counts those that it does not find as missing.
func (p *Point) Settle(ctx context.Context, client *kgo.Client) error {
	s := newSearch(p.Unknown)
	query := messages.Query{Topic: p.Topic, From: messages.Resume(p.Offsets), Uncommitted: true}
	_, err := messages.Read(ctx, client, query, func(r *kgo.Record) error {
		s.match(r)
		return nil
	})
	if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return err
	}

	p.Unknown = slices.DeleteFunc(p.Unknown, func(u Unknown) bool { return s.found[u.Number] })
	p.ResendUnknown()
	return nil
}

// search recognizes records by key, value and timestamp. The timestamp tells them from another producer's equal ones.
type search struct {
	wanted map[uint64][]Unknown // by digest
	found  map[int64]bool       // by number
}

func newSearch(unknown []Unknown) search {
	s := search{wanted: map[uint64][]Unknown{}, found: map[int64]bool{}}
	for _, u := range unknown {
		s.wanted[u.Digest] = append(s.wanted[u.Digest], u)
	}
	return s
}

// match lets a stored record stand for at most one unknown record, since an input may have equal rows.
func (s search) match(r *kgo.Record) {
	sum := digest(r.Key, r.Value)
	equal := s.wanted[sum]
	i := slices.IndexFunc(equal, func(u Unknown) bool {
		return u.Timestamp == r.Timestamp.UnixMilli() || r.Attrs.TimestampType() == logAppendTime
	})
	if i >= 0 {
		s.found[equal[i].Number] = true
		s.wanted[sum] = slices.Delete(equal, i, i+1)
	}
}
