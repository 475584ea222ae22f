package tablefiles

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/sync/singleflight"

	"github.com/korvet-io/korvet/internal/iceberg/rewritepaths"
)

// maxTranslating is how many requests translate at once. It bounds their working memory and processor time.
const maxTranslating = 2

// translations translates files when they are first requested. A manifest list records the lengths of its manifests,
// and those the lengths of their delete files, so a request translates at most one snapshot.
type translations struct {
	cache   *cache
	turns   *semaphore.Weighted
	helpers *semaphore.Weighted
	flights singleflight.Group // by path; only those who have a turn and their helpers enter it

	// sending counts the bytes of the translations that responses hold, which the cache may have dropped.
	sending    *semaphore.Weighted
	maxSending int64
}

func newTranslations(memoryBytes int64, now func() time.Time) *translations {
	quarter := memoryBytes / 4
	return &translations{
		cache: newCache(2*quarter, quarter, now), turns: semaphore.NewWeighted(maxTranslating),
		helpers: semaphore.NewWeighted(maxHelpers), sending: semaphore.NewWeighted(quarter), maxSending: quarter,
	}
}

// serve responds with the file itself if it holds no paths, and otherwise with its translation. If it returns an error,
// no response has been written yet. The dash in an ETag tells S3 clients that it is not an MD5 sum.
func (t *translations) serve(w http.ResponseWriter, r *http.Request, s *source) error {
	known, err := t.classify(s)
	if err != nil {
		return err
	}
	if known.kind == rewritepaths.KindPlain {
		w.Header().Set("ETag", fmt.Sprintf(`"%x-%x"`, s.id.modifiedNs, s.id.size))
		return s.file.serve(w, r)
	}

	// The source's size stands in for that of a translation that has yet to be made. No response takes more than half of
	// the memory, so that one slow client does not hold up the others.
	weight := min(max(known.size, s.id.size), t.maxSending/2)
	if err := t.sending.Acquire(r.Context(), weight); err != nil {
		return err
	}
	defer t.sending.Release(weight)

	translated, err := t.await(r.Context(), s, known.kind)
	if err != nil {
		return err
	}
	w.Header().Set("ETag", strconv.Quote(translated.etag))
	http.ServeContent(w, r, "", s.id.modified(), bytes.NewReader(translated.data))
	return nil
}

// classify returns what is known of a file, which is at least its kind.
func (t *translations) classify(s *source) (outline, error) {
	if known, ok := t.cache.outline(s.id.path); ok && known.id == s.id {
		return known, nil
	}

	kind, err := rewritepaths.KindOf(s.location, s.file, s.id.size)
	if err != nil {
		return outline{}, err
	}
	known := outline{id: s.id, kind: kind}
	t.cache.addOutline(known)
	return known, nil
}

// await returns a translation, and waits for a turn unless it is cached. Work that has begun goes on after ctx ends, so
// that a client that timed out finds it done when it tries again.
func (t *translations) await(ctx context.Context, s *source, kind rewritepaths.Kind) (*translation, error) {
	if cached, ok := t.cache.translation(s.id); ok {
		return cached, nil
	}

	if err := t.turns.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer t.turns.Release(1)
	return t.get(s, kind)
}

// get returns a translation. The caller has a turn.
func (t *translations) get(s *source, kind rewritepaths.Kind) (*translation, error) {
	result, err, _ := t.flights.Do(s.id.path, func() (any, error) {
		if cached, ok := t.cache.translation(s.id); ok {
			return cached, nil
		}
		data, err := t.translate(s, kind)
		if err != nil {
			return nil, fmt.Errorf("translate %s: %w", s.location, err)
		}

		made := &translation{id: s.id, data: data, etag: fmt.Sprintf("%.16x-1", sha256.Sum256(data))}
		t.cache.addOutline(outline{id: s.id, kind: kind, size: int64(len(data))})
		t.cache.addTranslation(made)
		return made, nil
	})
	if err != nil {
		return nil, err
	}
	return result.(*translation), nil
}

func (t *translations) translate(s *source, kind rewritepaths.Kind) ([]byte, error) {
	mapping := s.folder.mapping
	switch kind {
	case rewritepaths.KindManifestList:
		return t.translateParent(s, rewritepaths.KindManifest, mapping.ManifestList)
	case rewritepaths.KindManifest:
		return t.translateParent(s, rewritepaths.KindPositionDeletes, mapping.Manifest)
	case rewritepaths.KindPositionDeletes:
		var out bytes.Buffer
		err := mapping.PositionDeletes(&out, s.file, s.id.size)
		return out.Bytes(), err
	}

	data, err := s.readAll()
	if err != nil {
		return nil, err
	}
	return mapping.Metadata(data)
}
