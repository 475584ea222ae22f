package redisstream

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

//go:embed scripts/page.lua
var pageLua string

var pageScript = redisio.NewScript(pageLua)

const (
	// PageBytes is the usual size of a reply. Larger ones delay all writers.
	PageBytes = 256 << 10
	// profileTTL is how long a reader caches a size profile. The profile stays valid, but compaction may begin at any
	// time.
	profileTTL = time.Second
	// profileAttempts bounds the round trips for a size profile: one learns the token, one reads, and fences may spoil two.
	profileAttempts = 4
	// scriptGain is how many plain replies one reply of the script must replace to be worth its cost in Redis. Plain
	// replies of plainEntries entries are always preferred.
	scriptGain   = 8
	plainEntries = 128
	// fetchEntries bounds the entries of a reply to a fetch: about a millisecond of Redis's time.
	fetchEntries = 2048
)

// Page describes one reply.
type Page struct {
	Entries int // including those that the sink did not want
	Bytes   int
}

// PageRequest asks for the next entries of one of a partition's streams.
type PageRequest struct {
	Stream    string
	From      ID
	Inclusive bool // the page begins at From, not after it
	// Overlap repeats the entry From, if it still exists, before the entries that follow it. It excludes Inclusive.
	Overlap bool
	Bytes   int // the reply size to aim at
	// Extra is how many MiB the reply may have beyond the usual bound, to save round trips.
	Extra int
	// Background reads on connections that fetches do not use, so that neither waits for the other. Bytes above
	// PageBytes then apply only to a distant Redis.
	Background bool
}

// replySink is an EntrySink that must know where the replies of a page begin: entries can leave the stream in between.
type replySink interface{ BeginReply() }

// SizeCache caches one partition's entry sizes for its readers. The zero value is ready. It is safe for concurrent use.
type SizeCache struct {
	mu    sync.Mutex
	sizes knownSizes
}

type knownSizes struct {
	token     string // names the state hash
	profile   sizeProfile
	compacted bool
	partial   bool // the stored profile did not cover the read that loaded it, so reloading will not help
	loaded    time.Time
	mean      int // estimated bytes of an entry, from the latest replies
}

// Reset empties the cache. Call it when the log has been replaced.
func (c *SizeCache) Reset() { c.store(knownSizes{}) }

func (c *SizeCache) load() knownSizes {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sizes
}

func (c *SizeCache) store(k knownSizes) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sizes = k
}

// ReadPage passes the next entries of a stream to sink. The reply has about q.Bytes. Whatever the mix of entry sizes,
// it exceeds 2 MiB and q.Extra only for larger entries, or by the entry of q.Overlap. A page may be short: only an empty
// one means the end of the stream. The sink may get entries twice.
func (s *Store) ReadPage(
	ctx context.Context, keys Keys, cache *SizeCache, q PageRequest, sink EntrySink,
) (Page, error) {
	if q.Background && !s.distant(q.Stream) {
		q.Bytes = min(q.Bytes, PageBytes)
	}

	k := cache.load()
	limit, covered := k.profile.limit(q.From, q.Inclusive, k.compacted)
	reloadMayCover := !covered && !k.partial
	if reloadMayCover || s.now().Sub(k.loaded) > profileTTL {
		if err := s.loadSizes(ctx, keys, &k); err != nil {
			return Page{}, err
		}
		limit, covered = k.profile.limit(q.From, q.Inclusive, k.compacted)
		k.partial = !covered
	}
	if !k.compacted { // each further count entries touch one further chunk
		limit.count *= 1 + q.Extra
	}
	page, err := s.readWithin(ctx, q, limit, cmp.Or(k.mean, limit.mean, 1), sink)
	if page.Entries > 0 {
		// It falls gradually, or one small batch among large ones would make the next reply many times too large.
		k.mean = max(page.Bytes/page.Entries, k.mean/2)
	}
	cache.store(k)
	return page, err
}

// readWithin reads with plain XRANGE if the limit allows a useful page, and otherwise with the script.
func (s *Store) readWithin(
	ctx context.Context, q PageRequest, limit readLimit, mean int, sink EntrySink,
) (Page, error) {
	inclusive := q.Inclusive || q.Overlap
	overlap := 0
	if q.Overlap {
		overlap = 1
	}
	start := rangeStart(q.From, inclusive)
	wanted := max(1, q.Bytes/mean)
	if !q.Background {
		wanted = min(wanted, fetchEntries)
	}
	count := min(wanted, limit.count)
	if count < plainEntries && !limit.whole && wanted > scriptGain*max(1, count) {
		return s.readByScript(ctx, q, start, overlap+1, sink)
	}
	if count > 0 {
		page, err := s.readRange(ctx, q, rangeCommand(q.Stream, start, limit.last.String(), overlap+count), sink)
		if errors.Is(err, redisio.ErrReplyLost) {
			// Redis may have closed the connection over its output buffer limit.
			return s.readByScript(ctx, q, start, overlap+1, sink)
		}
		if err != nil || page.Entries > overlap {
			return page, err
		}
	}
	return s.readRange(ctx, q, rangeCommand(q.Stream, start, "+", overlap+1), sink)
}

func (s *Store) readByScript(
	ctx context.Context, q PageRequest, start string, minEntries int, sink EntrySink,
) (Page, error) {
	keys := []string{q.Stream}
	args := []string{start, strconv.Itoa(min(q.Bytes, PageBytes)), strconv.Itoa(minEntries)}
	page, err := s.readRange(ctx, q, pageScript.EvalSHA(keys, args), sink)
	if e, ok := errors.AsType[resp.Error](err); ok && e.Code() == "NOSCRIPT" {
		return s.readRange(ctx, q, pageScript.Eval(keys, args), sink)
	}
	return page, err
}

// loadSizes reads the size profile and whether compaction has removed entries. It takes one round trip if k has the
// current token.
//
// A fence renames the state hash, and a broker's first read of a partition often runs beside its own fence. The token is
// therefore read after the profile: if it is still the same, the profile came from the current hash.
func (s *Store) loadSizes(ctx context.Context, keys Keys, k *knownSizes) error {
	for range profileAttempts {
		request := resp.AppendCommand(nil, "HGET", keys.State(k.token), SizesField)
		request = resp.AppendCommand(request, "HGET", keys.Leader, "token")
		// The clean field is written when a pass ends. During the first pass only the dense fields exist.
		request = resp.AppendCommand(request, "HSCAN", keys.Segments, "0", "MATCH", "dense:*", "COUNT", "1000")
		request = resp.AppendCommand(request, "HEXISTS", keys.Segments, cleanField)
		var v [4]resp.Value
		if err := s.ReadAll(ctx, request, v[:]); err != nil {
			return err
		}
		profile, token := v[0], v[1]
		dense, clean := v[2], v[3]
		if err := cmp.Or(profile.Err(), token.Err(), dense.Err(), clean.Err()); err != nil || len(dense.Elems) != 2 {
			return redisio.WrapError("read entry sizes", err)
		}

		if token.Str == k.token {
			k.profile = parseSizeProfile(profile.Str)
			k.compacted = len(dense.Elems[1].Elems) > 0 || clean.Int == 1
			k.loaded = s.now()
			return nil
		}
		k.token = token.Str
	}

	// This page is read without a profile, and the next one tries again.
	*k = knownSizes{token: k.token, mean: k.mean}
	return nil
}

// Range reads up to count entries of a stream, starting after the id from, or at it if inclusive. The reply is not
// bounded in bytes, so use ReadPage for more than a few entries.
func (s *Store) Range(
	ctx context.Context, stream string, from ID, inclusive bool, count int, sink EntrySink,
) (Page, error) {
	command := rangeCommand(stream, rangeStart(from, inclusive), "+", count)
	return s.readRange(ctx, PageRequest{Stream: stream}, command, sink)
}

func rangeStart(from ID, inclusive bool) string {
	if inclusive {
		return from.String()
	}
	return "(" + from.String()
}

func rangeCommand(stream, start, end string, count int) []byte {
	return resp.AppendCommand(nil, "XRANGE", stream, start, end, "COUNT", strconv.Itoa(count))
}

func (s *Store) readRange(ctx context.Context, q PageRequest, command []byte, sink EntrySink) (page Page, err error) {
	pool := redisio.FetchPool
	if q.Background {
		pool = redisio.ScanPool
	}
	err = s.Read(ctx, pool, q.Stream, command, func(r *resp.Reader) (err error) {
		if sink, ok := sink.(replySink); ok {
			sink.BeginReply()
		}
		page, err = readEntries(r, sink)
		return err
	})
	if err != nil {
		return page, fmt.Errorf("read stream: %w", err)
	}
	return page, nil
}
