package dictionary

import (
	"context"
	"errors"

	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// ErrMissing means that Redis does not have a dictionary.
var ErrMissing = errors.New("dictionary is not in redis")

// ErrUnusable means that a stored blob is not a valid dictionary with the expected id.
var ErrUnusable = errors.New("not a usable zstd dictionary")

// Cached returns a recently used dictionary, or nil if the caller must use Find.
func (t *Topic) Cached(id uint32) *compress.Dictionary {
	identity := t.registry.Store.Identity()
	if k := t.current.Load(); k != nil && k.newest.ID == id && k.belongsTo(identity) {
		return k.dictionary
	}
	d, _ := t.registry.cache.Get(cacheKey{t.id, id, identity})
	return d
}

// Find loads a dictionary from the topic's hash, or else from the partition's copy, which is stored with its records
// for as long as they need it. It returns ErrMissing if neither has the dictionary.
func (t *Topic) Find(
	ctx context.Context, id uint32, loadPartitionCopy func(context.Context) ([]byte, error),
) (*compress.Dictionary, error) {
	identity := t.registry.Store.Identity()
	blob, err := t.registry.Store.LoadDictionary(ctx, t.keys, id)
	if blob == nil { // also after an error: the partition may be on another shard
		var ownErr error
		blob, ownErr = loadPartitionCopy(ctx)
		if blob != nil || err == nil {
			err = ownErr
		}
	}
	if err != nil {
		return nil, err
	}
	d, err := parse(blob, id)
	if err == nil {
		t.registry.cache.Add(cacheKey{t.id, id, identity}, d)
	}
	return d, err
}

// cacheSize is how many parsed dictionaries, of about 100 KiB each, are kept for reads.
const cacheSize = 128

type cacheKey struct {
	topicID  string
	id       uint32
	identity redisio.Identity
}
