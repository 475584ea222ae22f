package keyroute

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
)

const (
	// maxKeys bounds the index. A key counts once for each partition that has it.
	maxKeys = 2_000_000
	// sampleKeys bounds the index with Options.OnlyKey, where the other keys only show the partitioner.
	sampleKeys = 10_000
)

var errTooManyKeys = fmt.Errorf("the topic has more than %d keys", maxKeys)

func (t *Router) scan(ctx context.Context, client *kgo.Client) error {
	ctx, cancel := context.WithTimeout(ctx, t.Timeout)
	defer cancel()

	progress, err := messages.Read(ctx, client, messages.Query{Topic: t.Topic}, t.note)
	if err == nil {
		// An open transaction hides all later records from the first read. Tombstones among them may be aborted.
		rest := messages.Query{Topic: t.Topic, From: messages.Resume(progress.Next), Uncommitted: true}
		_, err = messages.Read(ctx, client, rest, func(r *kgo.Record) error {
			if r.Value == nil {
				return nil
			}
			return t.note(r)
		})
	}

	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("reading the topic takes more than %v", t.Timeout)
	}
	return err
}

// note applies a stored record to the index.
func (t *Router) note(r *kgo.Record) error {
	isSample := t.OnlyKey != nil && !bytes.Equal(r.Key, t.OnlyKey)
	if r.Key == nil || (isSample && t.hashes.keys >= sampleKeys) {
		return nil
	}
	if r.Value == nil {
		t.keys.remove(r.Key, r.Partition)
		return nil
	}

	if !slices.Contains(t.keys.partitions(r.Key), r.Partition) {
		t.hashes.add(r.Key, r.Partition)
	}
	t.keys.add(r.Key, r.Partition)
	if t.keys.size > maxKeys {
		return errTooManyKeys
	}
	return nil
}
