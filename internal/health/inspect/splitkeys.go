package inspect

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/objstore"
)

const (
	// keysPerPass bounds the memory for comparing partitions to about 128 MiB. A larger table is read in several passes.
	keysPerPass      = 8 << 20
	maxSplitExamples = 5
)

// SplitKeys describes the keys that have rows in several partitions of a table of latest rows.
type SplitKeys struct {
	Keys     int64      `json:"keys"`
	Examples []SplitKey `json:"examples"`
	Cure     string     `json:"cure"` // a statement for korvet sql that keeps the last appended row of each key
}

// SplitKey is a key with rows in several partitions.
type SplitKey struct {
	Key        *Cell   `json:"key"`
	Partitions []int32 `json:"partitions"`
}

// verifyKeysAcrossPartitions runs only once each partition is known to have one row per key.
func (s *Source) verifyKeysAcrossPartitions(ctx context.Context, t *Table, r *Report) error {
	hasLatestRows := t.found.State.Compacted() && t.Compaction.DirtyOffsets == 0
	if !hasLatestRows || len(t.files.Data) < 2 || len(r.Problems) > 0 {
		return nil
	}

	keys := func(do keyFunc) error { return eachLiveKey(ctx, s.Store, t.files, do) }
	split, err := findSplitKeys(keys, t.Compaction.LiveKeys, keysPerPass)
	if err != nil || split.Keys == 0 {
		return err
	}

	split.Cure = deleteOlderRows(s.Settings.Namespace, t)
	r.SplitKeys = &split
	return nil
}

// deleteOlderRows returns a statement that keeps the row which the live table shows: see keyindex.Arrival.
func deleteOlderRows(namespace string, t *Table) string {
	quote := func(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
	column := func(id int) string { return quote(t.Names().Of(id)) }
	return fmt.Sprintf("DELETE FROM %[1]s WHERE (%[2]s, %[3]s) IN (SELECT %[2]s, %[3]s FROM %[1]s "+
		"QUALIFY row_number() OVER (PARTITION BY %[4]s ORDER BY %[5]s DESC, %[6]s DESC, %[2]s DESC) > 1)",
		quote(namespace)+"."+quote(t.Name), column(datafile.PartitionID), column(datafile.OffsetID),
		column(datafile.KeyID), column(datafile.AppendTimeID), column(datafile.TimestampID))
}

// keyFunc receives the key of a row, which is valid until it returns.
type keyFunc func(partition int32, key []byte)

// eachLiveKey reads only the key column, and skips deleted rows.
func eachLiveKey(ctx context.Context, store objstore.Store, files *manifest.Files, do keyFunc) error {
	read := func(f *manifest.File) error {
		deleted, err := deletedRows(ctx, store, files, f)
		if err != nil {
			return err
		}
		src := manifest.SourceOf(store, f.Location)
		d, err := datafile.Open(ctx, src, f.Bytes)
		if err != nil {
			return err
		}

		return d.EachKey(ctx, src, func(position int64, key []byte) {
			if !deleted.Has(position) {
				do(f.Partition, key)
			}
		})
	}

	for _, list := range files.Data {
		for i := range list {
			if err := read(&list[i]); err != nil {
				return fmt.Errorf("read the keys of %s: %w", list[i].Location, err)
			}
		}
	}
	return nil
}

// keyHash is wide enough that no two keys of a table have the same.
type keyHash struct{ high, low uint64 }

func (h keyHash) compare(other keyHash) int {
	return cmp.Or(cmp.Compare(h.high, other.high), cmp.Compare(h.low, other.low))
}

// findSplitKeys counts the keys that occur more than once. Each pass sorts the hashes of about perPass rows.
func findSplitKeys(eachKey func(keyFunc) error, rows, perPass int64) (found SplitKeys, _ error) {
	seeds := [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}
	hashOf := func(key []byte) keyHash { return keyHash{maphash.Bytes(seeds[0], key), maphash.Bytes(seeds[1], key)} }
	passes := rows/perPass + 1
	hashes := make([]keyHash, 0, rows/passes*101/100) // The passes differ slightly in size.

	var examples []keyHash
	for pass := range uint64(passes) {
		hashes = hashes[:0]
		err := eachKey(func(_ int32, key []byte) {
			if h := hashOf(key); h.low%uint64(passes) == pass {
				hashes = append(hashes, h)
			}
		})
		if err != nil {
			return found, err
		}

		repeated := keepRepeated(hashes)
		found.Keys += int64(len(repeated))
		examples = append(examples, repeated[:min(len(repeated), maxSplitExamples-len(examples))]...)
	}
	if found.Keys == 0 {
		return found, nil
	}

	found.Examples = make([]SplitKey, len(examples))
	err := eachKey(func(partition int32, key []byte) {
		if i := slices.Index(examples, hashOf(key)); i >= 0 {
			found.Examples[i].add(partition, key)
		}
	})
	return found, err
}

// keepRepeated overwrites hashes with one of each that occurs more than once, and returns those.
func keepRepeated(hashes []keyHash) []keyHash {
	slices.SortFunc(hashes, keyHash.compare)
	repeated := hashes[:0]
	for i := 1; i < len(hashes); i++ {
		if hashes[i] == hashes[i-1] {
			repeated = append(repeated, hashes[i])
		}
	}
	return slices.Compact(repeated)
}

func (k *SplitKey) add(partition int32, key []byte) {
	k.Key = newCell(&datafile.Column{Kind: datafile.Binary}, &datafile.Cell{Valid: true, Bytes: key})
	k.Partitions = append(k.Partitions, partition)
	slices.Sort(k.Partitions)
}
