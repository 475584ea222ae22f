package l0

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
	"github.com/korvet-io/korvet/internal/storage/topicbucket"
)

// objectHeader begins every object, and ends with the format's version. Record batches follow it without gaps.
const objectHeader = "KORVL0\x00\x01"

// splitByUploadEpoch normally puts all batches into the current upload epoch. A partition whose append times are far
// ahead of the clock needs a later deadline, which must not delay the collection of other partitions' batches.
func splitByUploadEpoch(uploads []Upload, nowMs uint64, length time.Duration) map[l0ref.UploadEpoch][]Upload {
	current := l0ref.UploadEpochAt(nowMs, length)
	margin := uint64(length.Milliseconds()) / 2
	groups := map[l0ref.UploadEpoch][]Upload{current: uploads[:0]}
	for _, u := range uploads {
		epoch := current
		if u.AppendMs+margin >= current.Deadline() {
			epoch = l0ref.UploadEpochAt(u.AppendMs, length)
		}
		groups[epoch] = append(groups[epoch], u)
	}
	if len(groups[current]) == 0 {
		delete(groups, current)
	}
	return groups
}

// layOut sorts the batches so that a worker finds those of a bucket in one range. It returns the object's contents,
// which are not copied, and a reference for each batch.
func layOut(object l0ref.Object, uploads []Upload) (net.Buffers, []l0ref.Ref) {
	slices.SortStableFunc(uploads, func(a, b Upload) int {
		if a.Topic == b.Topic {
			return cmp.Compare(a.Partition, b.Partition)
		}
		return cmp.Or(cmp.Compare(topicbucket.Of(a.Topic), topicbucket.Of(b.Topic)), cmp.Compare(a.Topic, b.Topic))
	})
	contents := append(make(net.Buffers, 0, 1+len(uploads)), []byte(objectHeader))
	refs := make([]l0ref.Ref, len(uploads))
	object.Size = int64(len(objectHeader))
	for i, u := range uploads {
		header, _ := batch.Peek(u.Raw)
		refs[i] = l0ref.Ref{
			Position: object.Size, Length: int64(len(u.Raw)), Count: int32(header.Span()),
			CRC: l0ref.Checksum(u.Raw),
		}
		contents = append(contents, u.Raw)
		object.Size = refs[i].End()
	}
	for i := range refs {
		refs[i].Object = object
	}
	return contents, refs
}

// write stores one object and reports the outcome to its batches.
func (w *Writer) write(object l0ref.Object, uploads []Upload) {
	contents, refs := layOut(object, uploads)
	object = refs[0].Object
	err := w.put(object, contents, len(uploads))
	w.queued.Add(int64(len(objectHeader)) - object.Size)
	// A partition waits for its oldest batch. Reporting that one last lets it append all of its references at once.
	for i, u := range slices.Backward(uploads) {
		u.Done(refs[i], err)
	}
}

func (w *Writer) put(object l0ref.Object, contents net.Buffers, batches int) error {
	queueCtx, stopWaiting := context.WithTimeout(context.Background(), w.settings.UploadTimeout)
	defer stopWaiting()
	if w.slots.Acquire(queueCtx, 1) != nil {
		return errBusy
	}
	defer w.slots.Release(1)
	if err := w.backlog.admit(w.ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(w.ctx, w.settings.UploadTimeout)
	defer cancel()
	began := time.Now()
	err := w.objects.store.Put(ctx, w.objects.Location(object), &contents)
	w.observer.L0Uploaded(batches, object.Size, time.Since(began), err)
	if err != nil {
		return fmt.Errorf("upload L0 object: %w", err)
	}
	w.backlog.add(object.Size)
	return nil
}
