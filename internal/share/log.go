package share

import (
	"context"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// Source is a partition, and how its topic is read.
type Source struct {
	partition.Ref
	// Encoding holds the fields of a read that follow from the topic's settings.
	Encoding partition.ReadRequest
}

// Reader is the read path of the partitions. The Logs interface of kafka/api has the contract.
type Reader interface {
	ReadPinned(ctx context.Context, p partition.Ref, req partition.ReadRequest) (partition.PinnedResult, error)
}

// Page is the result of one read.
type Page struct {
	partition.Bounds
	// Batches are whole record batches in offset order, one for each element. They are shared with the batch
	// cache, and must not be changed.
	Batches [][]byte
	Aborted []partition.Abort
}

// Read reads batches and passes them to use, which must not retain them. The bounds are also returned with
// partition.ErrOffsetOutOfRange.
func Read(
	ctx context.Context, log Reader, ref partition.Ref, req partition.ReadRequest, use func(Page) error,
) (partition.Bounds, error) {
	res, err := log.ReadPinned(ctx, ref, req)
	if err != nil {
		return res.Bounds, err
	}
	defer res.Batches.Release()
	page := Page{Bounds: res.Bounds, Aborted: res.Aborted}
	for run := range res.Batches.Parts {
		page.Batches = appendBatches(page.Batches, run)
	}
	return res.Bounds, use(page)
}

// appendBatches appends each of the batches in run.
func appendBatches(list [][]byte, run []byte) [][]byte {
	for h, ok := batch.Peek(run); ok; h, ok = batch.Peek(run) {
		list, run = append(list, run[:h.Size]), run[h.Size:]
	}
	return list
}
