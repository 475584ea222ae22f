package tablefiles

import (
	"fmt"
	"sync"

	"github.com/korvet-io/korvet/internal/iceberg/rewritepaths"
)

// maxHelpers is how many small files of a bucket are translated beside the requests that have a turn.
const maxHelpers = 16

// translateParent translates a file that records the lengths of other files, which are all of one kind.
func (t *translations) translateParent(
	s *source, kind rewritepaths.Kind, translate func([]byte, rewritepaths.Sizer) ([]byte, error),
) ([]byte, error) {
	data, err := s.readAll()
	if err != nil {
		return nil, err
	}

	c := &children{translations: t, folder: s.folder, kind: kind}
	if s.id.inBucket {
		// A snapshot can have thousands of files, which are too many to await one by one. The first pass starts to measure
		// them side by side, and its result stands if it has met none.
		translated, err := translate(data, c.start)
		c.running.Wait()
		if err != nil || !c.started {
			return translated, err
		}
	}
	return translate(data, c.measure)
}

// children measures the translations of the files that another refers to.
type children struct {
	*translations
	folder *folder
	kind   rewritepaths.Kind

	running sync.WaitGroup
	started bool
}

// start is a rewritepaths.Sizer that returns a placeholder if a helper is free to measure the file.
func (c *children) start(location string) (int64, error) {
	if size := c.remembered(location); size > 0 {
		return size, nil
	}
	hasHelper := c.helpers.TryAcquire(1)
	if !hasHelper {
		return c.measure(location)
	}

	c.started = true
	c.running.Go(func() {
		defer c.helpers.Release(1)
		s, err := c.folder.openLocation(location)
		if err != nil {
			return // The second pass reports failures.
		}
		defer s.close()

		if s.id.size <= smallObjectBytes { // Only a turn allows the memory for a large file.
			_, _ = c.measureSource(s)
		}
	})
	return 1, nil
}

// remembered returns the length for a file in a bucket, or 0. The names of children are never used again.
func (c *children) remembered(location string) int64 {
	name, err := c.folder.nameOf(location)
	known, ok := c.cache.outline(c.folder.mapping.From + "/" + name)
	if err != nil || !ok || known.kind != c.kind {
		return 0
	}
	return known.size
}

// measure is a rewritepaths.Sizer.
func (c *children) measure(location string) (int64, error) {
	if size := c.remembered(location); size > 0 {
		return size, nil
	}

	s, err := c.folder.openLocation(location)
	if err != nil {
		return 0, err
	}
	defer s.close()
	return c.measureSource(s)
}

// measureSource insists on the file's kind: a delete file that was served as it is would silently delete nothing, and
// files that refer to each other would never finish.
func (c *children) measureSource(s *source) (int64, error) {
	known, err := c.classify(s)
	switch {
	case err != nil:
		return 0, err
	case known.kind != c.kind:
		return 0, fmt.Errorf("%s is not the kind of file that it is listed as", s.location)
	case known.size > 0:
		return known.size, nil
	}

	translated, err := c.get(s, c.kind)
	if err != nil {
		return 0, err
	}
	return int64(len(translated.data)), nil
}
