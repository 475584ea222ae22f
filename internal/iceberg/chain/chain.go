// Package chain manages a table's metadata files: v1.metadata.json, v2.metadata.json, ... in its metadata folder. The
// file with the highest number is the current table. The commit point is a put-if-absent of the next number. A writer
// that loses this race planned on an outdated table and must read it again.
//
// The names and version-hint.text are those of Iceberg's HadoopTables, so that engines open a table by its path alone.
package chain

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/objstore"
)

// Errors of a chain. After any other error a commit's outcome is unknown: read the current version and plan again.
var (
	ErrNoTable  = errors.New("no such table")
	ErrConflict = errors.New("the table was changed concurrently") // nothing was written
	ErrStale    = errors.New("the table was read too long ago")    // nothing was written
	ErrCorrupt  = errors.New("corrupt table metadata")             // a metadata file, a manifest or a manifest list
	ErrForeign  = errors.New("the table belongs to another topic")
	// ErrNotSent is a commit that never reached an external catalog.
	ErrNotSent = fmt.Errorf("%w", ErrConflict)
)

const (
	// TopicIDProperty is the table property that holds the id of the table's topic.
	TopicIDProperty = "korvet.topic-id"
	// HintFile is the file in the metadata folder that holds the newest version's number.
	HintFile = "version-hint.text"
)

const (
	// maxAge bounds the time between reading a version and committing on it. It is far below keep, so a committer that
	// was paused cannot write a number whose file has since been deleted.
	maxAge = 10 * time.Minute
	// keep is how long a metadata file is kept after it was superseded.
	keep = 24 * time.Hour
)

// Hint caches the newest version's number, to avoid a listing. It may be wrong.
type Hint interface {
	Load(ctx context.Context, location string) (int64, error) // 0: unknown
	Store(ctx context.Context, location string, number int64) error
}

// NoHint remembers nothing: the newest version is found by the hint file or by a listing.
type NoHint struct{}

// Load implements Hint.
func (NoHint) Load(context.Context, string) (int64, error) { return 0, nil }

// Store implements Hint.
func (NoHint) Store(context.Context, string, int64) error { return nil }

// Chain is the metadata of one table. It is safe for concurrent use.
type Chain struct {
	Store    objstore.Store
	Hint     Hint
	Location string           // of the table, without a trailing slash
	TopicID  string           // the topic id that every loaded version must have; "": any
	Now      func() time.Time // the clock that is compared with the store's times
	Catalog  Catalog          // an external catalog that holds the table instead; may be nil
	Cache    *Cache           // may be nil

	recent   recent
	highest  atomic.Int64           // see CheckHighest; 0 before the first listing
	retained atomic.Pointer[string] // the location of the newest version that Remove had to leave
}

// Version is one state of the table.
type Version struct {
	Number    int64
	Location  string
	Raw       []byte // the metadata file
	Metadata  table.Metadata
	read      time.Time
	fromCache bool // served from memory, without checking that the file still exists
	checked   bool // CheckBase found no newer version
}

func (c *Chain) folder() string { return c.Location + "/metadata/" }

func (c *Chain) location(number int64) string {
	return c.folder() + "v" + strconv.FormatInt(number, 10) + ".metadata.json"
}

func (c *Chain) hintFile() string { return c.folder() + HintFile }

// numberOf reads a metadata file's number from its location.
func (c *Chain) numberOf(location string) (int64, bool) {
	name, below := strings.CutPrefix(location, c.folder())
	name, begins := strings.CutPrefix(name, "v")
	name, ends := strings.CutSuffix(name, ".metadata.json")
	n, err := strconv.ParseInt(name, 10, 64)
	return n, below && begins && ends && err == nil && n > 0
}

// Current reads the newest version.
func (c *Chain) Current(ctx context.Context) (*Version, error) {
	if c.Catalog != nil {
		return c.loadExternal(ctx)
	}
	began := c.Now()
	hint, _ := c.Hint.Load(ctx, c.Location) // the hint is optional
	known := hint
	if known <= 0 {
		known = c.readHintFile(ctx)
	}
	newest, err := c.readNewest(ctx, max(known, 1))
	if errors.Is(err, objstore.ErrNotFound) { // the hinted version, or the whole table, does not exist
		newest, err = c.readListed(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("find table's metadata: %w", err)
	}
	newest.read = began
	if newest.Number != hint {
		_ = c.Hint.Store(ctx, c.Location, newest.Number)
	}
	if newest.Metadata == nil {
		newest.Metadata, err = parse(newest)
		if err != nil {
			return nil, err
		}
		c.Cache.put(newest)
	}
	if err := c.verifyTopic(newest.Metadata); err != nil {
		return nil, err
	}
	c.recent.record(newest, began)
	return newest, nil
}

// verifyTopic returns ErrForeign if the metadata belongs to another topic.
func (c *Chain) verifyTopic(m table.Metadata) error {
	if c.TopicID == "" {
		return nil
	}
	if id := m.Properties()[TopicIDProperty]; id != c.TopicID {
		return fmt.Errorf("%w: %s has topic id %q, not %s", ErrForeign, c.Location, id, c.TopicID)
	}
	return nil
}

// readNewest reads forward from a version until there is no next one.
func (c *Chain) readNewest(ctx context.Context, number int64) (*Version, error) {
	readNext := sync.OnceValues(func() (*Version, error) { return c.read(ctx, number+1) })
	var prefetch sync.WaitGroup
	if c.Cache.get(c.location(number)) != nil { // it is known to exist, so both requests can share a round trip
		prefetch.Go(func() { _, _ = readNext() })
	}
	newest, err := c.read(ctx, number)
	prefetch.Wait()
	if err != nil {
		return nil, err
	}
	next, err := readNext()
	for err == nil {
		newest = next
		next, err = c.read(ctx, newest.Number+1)
	}
	if !errors.Is(err, objstore.ErrNotFound) {
		return nil, err
	}
	return newest, nil
}

// read reads a version, or verifies that the cached one still exists. Metadata is nil unless it was cached.
func (c *Chain) read(ctx context.Context, number int64) (*Version, error) {
	location := c.location(number)
	if v := c.Cache.get(location); v != nil {
		if size, err := c.Store.Size(ctx, location); err == nil && size == int64(len(v.Raw)) {
			return v, nil
		}
	}
	raw, err := c.Store.Read(ctx, location)
	if err != nil {
		return nil, err
	}
	return &Version{Number: number, Location: location, Raw: raw}, nil
}

func (c *Chain) readHintFile(ctx context.Context) int64 {
	raw, err := c.Store.Read(ctx, c.hintFile())
	if err != nil {
		return 0
	}
	n, err := strconv.ParseInt(string(bytes.TrimSpace(raw)), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// readListed finds the newest version by listing the metadata folder. A listed version may have been deleted, before
// the listing or after it. So the table counts as missing only when a listing shows nothing but deleted versions.
func (c *Chain) readListed(ctx context.Context) (*Version, error) {
	deleted := map[int64]bool{}
	for {
		numbers, err := c.listNumbers(ctx)
		if err != nil {
			return nil, err
		}
		numbers = slices.DeleteFunc(numbers, func(n int64) bool { return deleted[n] })
		if len(numbers) == 0 {
			return nil, ErrNoTable
		}

		for _, n := range slices.Backward(numbers) {
			newest, err := c.readNewest(ctx, n)
			if !errors.Is(err, objstore.ErrNotFound) {
				return newest, err
			}
			deleted[n] = true
		}
	}
}

// Create writes the first version of a table. It returns ErrConflict if a version of any number exists.
func (c *Chain) Create(ctx context.Context, m table.Metadata) (*Version, error) {
	if c.Catalog != nil {
		return c.createExternal(ctx, m)
	}

	// Version 1 is absent from a table that was restored or moved, or whose old versions were deleted.
	began := c.Now()
	highest, err := c.findHighest(ctx, 0)
	switch {
	case err != nil:
		return nil, err
	case highest > 0:
		c.highest.Store(highest)
		return nil, ErrConflict
	case c.Now().Sub(began) > maxAge:
		return nil, ErrStale
	}
	return c.put(ctx, 1, m)
}

// Commit writes the version after base.
func (c *Chain) Commit(ctx context.Context, base *Version, m table.Metadata) (*Version, error) {
	v, err := c.commit(ctx, base, m)
	if err != nil {
		c.recent.invalidate()
	}
	return v, err
}

// CheckBase returns ErrConflict or ErrGap unless base is the newest version. Commit does the same, except on the version
// that CheckBase returns, so that a caller can overlap the check with other requests.
func (c *Chain) CheckBase(ctx context.Context, base *Version) (_ *Version, err error) {
	if c.Catalog != nil || base.checked {
		return base, nil
	}
	defer func() {
		if err != nil {
			c.recent.invalidate()
		}
	}()
	if err := c.verifyExists(ctx, base); err != nil {
		return nil, err
	}
	if overtaken, err := c.hasNext(ctx, base); err != nil || overtaken {
		return nil, cmp.Or(err, ErrConflict)
	}
	if err := c.CheckHighest(ctx, base); err != nil {
		return nil, err
	}

	checked := *base
	checked.checked = true
	return &checked, nil
}

func (c *Chain) commit(ctx context.Context, base *Version, m table.Metadata) (*Version, error) {
	// The put-if-absent alone is not enough, because it succeeds wherever a file is missing. If the table has been
	// deleted, it would bring back a table without data files.
	if _, err := c.CheckBase(ctx, base); err != nil {
		return nil, err
	}

	// Old versions are deleted after a while. A writer that was paused for that long could write such a number again,
	// and would believe in a commit that no reader ever sees.
	if c.Now().Sub(base.read) > maxAge {
		return nil, ErrStale
	}
	return c.put(ctx, base.Number+1, m)
}

// put writes a version. If the store's reply is lost, the retry finds that the file exists, so an existing file with
// identical content counts as success.
func (c *Chain) put(ctx context.Context, number int64, m table.Metadata) (*Version, error) {
	began := c.Now()
	raw, err := json.Marshal(m)
	if err != nil {
		return nil, fmt.Errorf("write table's metadata: %w", err)
	}
	v := &Version{Number: number, Location: c.location(number), Raw: raw, Metadata: m, read: began}

	// This is the commit point. Of several writers that planned on the same version, exactly one creates the next.
	err = c.Store.PutIfAbsent(ctx, v.Location, raw)
	if errors.Is(err, objstore.ErrExists) {
		existing, readErr := c.Store.Read(ctx, v.Location)
		switch {
		case readErr != nil:
			return nil, fmt.Errorf("read existing metadata: %w", readErr)
		case !bytes.Equal(existing, raw):
			return nil, ErrConflict
		}
		err = nil
	}
	if err != nil {
		return nil, fmt.Errorf("write table's metadata: %w", err)
	}
	c.highest.Store(number)

	// The hints only save requests. Current reads forward from them until there is no next version, so a crash here
	// loses nothing.
	c.Cache.put(v)
	c.recent.record(v, began)
	_ = c.Hint.Store(ctx, c.Location, number)
	// The hint file is for engines that open the table by path.
	_ = c.Store.Put(ctx, c.hintFile(), strings.NewReader(strconv.FormatInt(number, 10)))
	return v, nil
}
