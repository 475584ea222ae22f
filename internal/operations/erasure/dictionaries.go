package erasure

import (
	"context"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

func (l *localLog) dictionaryKeys() dictionary.Keys {
	return dictionary.NewKeys(l.namespace, l.job.Topic.Name, l.topicID())
}

// retireDictionaries makes brokers stop using the topic's zstd dictionaries, and reports whether it has any. It adds a
// blank dictionary, which has no content, and every lower id counts as retired.
func (l *localLog) retireDictionaries(ctx context.Context) (bool, error) {
	if !l.job.Topic.Config.StorageDictionary {
		return false, nil
	}
	blank, previous, err := l.dictionaries.Retire(ctx, l.dictionaryKeys(), l.clockIDs)
	if err != nil {
		return false, err
	}
	l.erasure.Dictionary = blank
	return previous != 0, nil
}

// retirementLost reports whether Redis has gone back to before the dictionaries were retired.
func (l *localLog) retirementLost(ctx context.Context) (bool, error) {
	if l.erasure.Dictionary == 0 {
		return false, nil
	}
	newest, err := l.dictionaries.NewestDictionaries(ctx, []dictionary.Keys{l.dictionaryKeys()})
	return err == nil && newest[0].ID < l.erasure.Dictionary, err
}

// retired keeps only the ids of the dictionaries that the erasure must remove.
func (l *localLog) retired(ids []uint32) []uint32 {
	return slices.DeleteFunc(ids, func(id uint32) bool { return id >= l.erasure.Dictionary })
}

// clearDictionaries removes the retired dictionaries of an idle partition. Those of a busy one are removed by the
// worker's ticks, once Redis has only records that were written after the switch to a later one.
func (l *localLog) clearDictionaries(ctx context.Context, t *tick.Target) error {
	if t.Status.Dictionaries == 0 {
		return nil
	}

	ids, err := l.dictionaries.PartitionDictionaries(ctx, t.Keys)
	if err != nil {
		return err
	}

	retired := l.retired(ids)
	if len(retired) == 0 {
		return nil
	}

	dropped, err := l.dictionaries.DropIfIdle(ctx, t.Keys, t.Claim())
	if dropped || err != nil {
		return err
	}

	use, err := l.dictionaries.DictionaryUse(ctx, t.Keys)
	if err != nil {
		return err
	}

	// A broker that switched late has compressed records above the noted end with a retired dictionary. Those records
	// must leave too, or the dictionary would stay until retention removes them.
	if !use.Incomplete && !replaced(use.From, retired, t.Status.LocalStart) {
		l.erasure.Ends[t.Ref.Partition] = t.End()
	}
	return waiting(fmt.Sprintf("partition %d still holds an old zstd dictionary", t.Ref.Partition))
}

// replaced reports whether another dictionary has followed the retired ones at or below an offset. from holds the
// offset at which each was last taken into use.
func replaced(from map[uint32]int64, retired []uint32, offset int64) bool {
	last := int64(-1)
	for _, id := range retired {
		last = max(last, from[id])
	}
	for _, since := range from {
		if last < since && since <= offset {
			return true
		}
	}
	return false
}

// forgetDictionaries removes the retired dictionaries from the topic's own hash. No partition may hold them any more.
func (l *localLog) forgetDictionaries(ctx context.Context) error {
	if l.erasure.Dictionary == 0 {
		return nil
	}

	ids, err := l.dictionaries.UnheldDictionaries(ctx, l.dictionaryKeys(), nil)
	if err != nil {
		return err
	}

	for page := range slices.Chunk(l.retired(ids), dictionary.DropStep) {
		if _, err := l.dictionaries.ForgetDictionaries(ctx, l.dictionaryKeys(), l.job.Fence, page); err != nil {
			return err
		}
	}
	return nil
}
