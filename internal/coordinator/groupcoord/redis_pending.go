package groupcoord

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// pendingPrefix begins the commit hash's fields ":txn:<producer id>:<topic>:<partition>". Their value is the
// transaction's serial, followed by the value of a committed offset.
const pendingPrefix = ":txn:"

// maxMetadataWhenFull is the most metadata, in bytes, that a pending offset may add to a full Redis.
const maxMetadataWhenFull = 256

// ChangePending applies all changes or none. A full Redis refuses only large metadata, because clients cannot end a
// transaction while its offsets are being refused.
func (s *RedisStore) ChangePending(ctx context.Context, name string, t Token, c PendingChanges) error {
	w := newWrite(t, len(c.Added)+len(c.Committed), len(c.Removed))
	w.allowWhenFull = !slices.ContainsFunc(c.Added,
		func(p PendingOffset) bool { return len(p.Metadata) > maxMetadataWhenFull })
	w.commits = len(c.Added) > 0
	for _, p := range c.Added {
		w.set(pendingField(&p), pendingValue(&p))
	}
	for _, o := range c.Committed {
		w.set(offsetField(o.TopicPartition), offsetValue(&o))
	}
	for _, p := range c.Removed {
		w.remove(pendingField(&p))
	}
	stale, err := s.write(ctx, s.commitsKey(name), w)
	if err == nil && stale {
		err = ErrStale
	}
	if err != nil {
		return fmt.Errorf("change pending offsets of group %q: %w", name, refused(err))
	}
	return nil
}

func pendingField(p *PendingOffset) string {
	return pendingPrefix + strconv.FormatInt(p.ProducerID, 10) + ":" + offsetField(p.TopicPartition)
}

func pendingValue(p *PendingOffset) string {
	return strconv.FormatInt(p.Serial, 10) + " " + offsetValue(&p.Offset)
}

func parsePending(field, value string) (p PendingOffset, err error) {
	producer, partition, _ := strings.Cut(strings.TrimPrefix(field, pendingPrefix), ":")
	serial, offset, _ := strings.Cut(value, " ")
	var badProducer, badSerial error
	p.ProducerID, badProducer = strconv.ParseInt(producer, 10, 64)
	p.Serial, badSerial = strconv.ParseInt(serial, 10, 64)
	p.Offset, err = parseOffset(partition, offset)
	if err := errors.Join(badProducer, badSerial, err); err != nil {
		return p, fmt.Errorf("parse pending offset %q: %w", field, err)
	}
	return p, nil
}

func (l *loader) pending(field, value string) {
	p, err := parsePending(field, value)
	if err != nil {
		l.skip(err)
		return
	}
	l.loaded.Pending = append(l.loaded.Pending, p)
}
