package sim

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// objectStore simulates L0 with one batch per object. Uploads finish in any order; some fail, and some miss their
// deadline.
type objectStore struct {
	uploads []l0.Upload

	mu      sync.Mutex // a broker reads ahead in the background
	objects [][]byte   // by id
}

func (s *objectStore) Upload(u l0.Upload) { s.uploads = append(s.uploads, u) }

// Read fails for an unknown object. A read-ahead can outlast its run, and then finds the next run's references in Redis.
func (s *objectStore) Read(_ context.Context, refs []l0ref.Ref) (batches [][]byte, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, ref := range refs[:min(len(refs), 3)] {
		if ref.Object.ID >= uint64(len(s.objects)) {
			return nil, errors.New("no such object")
		}
		batches = append(batches, bytes.Clone(s.objects[ref.Object.ID]))
	}
	return batches, nil
}

// finishUpload completes a random upload, and reports whether there was one.
func (w *world) finishUpload() bool {
	s := &w.store
	if len(s.uploads) == 0 {
		return false
	}
	i := w.rnd.IntN(len(s.uploads))
	u := s.uploads[i]
	s.uploads = slices.Delete(s.uploads, i, i+1)
	if w.chance(0.1) {
		u.Done(l0ref.Ref{}, errors.New("the PUT failed"))
		return true
	}
	header, _ := batch.Peek(u.Raw)
	object := l0ref.Object{
		UploadEpoch: l0ref.UploadEpoch(max(w.redisMs, u.AppendMs) / 1000), ID: uint64(len(s.objects)), Size: int64(len(u.Raw)),
	}
	if w.chance(0.8) {
		object.UploadEpoch++
	}
	s.mu.Lock()
	s.objects = append(s.objects, bytes.Clone(u.Raw))
	s.mu.Unlock()
	u.Done(l0ref.Ref{Object: object, Length: object.Size, Count: header.Count}, nil)
	return true
}

// referencedRecords checks a reference in the log and returns its records.
func (w *world) referencedRecords(id redisstream.ID, encoded string) []seenRecord {
	ref, err := l0ref.Parse([]byte(encoded))
	if err != nil {
		w.violation("a reference without a successful upload")
		return nil
	}
	if id.Ms >= ref.Object.UploadEpoch.Deadline() {
		w.violation("a reference was appended after its deadline")
	}
	raw := bytes.Clone(w.store.objects[ref.Object.ID])
	batch.Stamp(raw, redisstream.EndOffset(id.Seq)-int64(ref.Count), 0)
	return decode(raw)
}
