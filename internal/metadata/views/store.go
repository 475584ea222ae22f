package views

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata"
)

const (
	// Every broker holds all definitions in memory.
	maxViews = 5000
	maxBytes = 16 << 20

	// writeField gets a new value with each update. An update fails only if a field that it writes has changed, so this
	// one makes any two of them conflict. No view has such a name.
	writeField = ":write"
)

// ErrTooMany is a change that would exceed the limits of a cluster.
var ErrTooMany = fmt.Errorf("a cluster can have at most %d views with %d MiB of text in total", maxViews, maxBytes>>20)

// Options configure a Store.
type Options struct {
	Namespace string
	Timeout   time.Duration // bounds each Redis call
	Log       *slog.Logger
}

// Store keeps the definitions in the hash korvet:views. It is safe for concurrent use.
type Store struct {
	opt   Options
	redis rueidis.Client
	hash  *metadata.CachedHash[Set]
}

// NewStore sends no request.
func NewStore(client rueidis.Client, opt Options) *Store {
	hash := metadata.HashOptions{Key: opt.Namespace + ":views", Timeout: opt.Timeout, Log: opt.Log}
	return &Store{opt: opt, redis: client, hash: metadata.NewCachedHash(client, hash, decodeSet)}
}

func decodeSet(fields map[string]string) (Set, error) {
	set := Set{}
	for name, encoded := range fields {
		if name == writeField {
			continue
		}

		v := &View{}
		if err := json.Unmarshal([]byte(encoded), v); err != nil {
			return nil, fmt.Errorf("decode view %s: %w", name, err)
		}
		set[name] = v
	}
	return set, nil
}

// Run keeps Last current until ctx ends.
func (s *Store) Run(ctx context.Context) { s.hash.Run(ctx) }

// Last returns the views as they were last read, without a request.
func (s *Store) Last() Set { return s.hash.Last() }

// Current returns the views with every change that was made before the call. Errors: metadata.ErrUnavailable,
// metadata.ErrInvalidHash.
func (s *Store) Current(ctx context.Context) (Set, error) { return s.hash.Current(ctx) }

// Update changes the views atomically. change gets a copy of the set, in which it adds, replaces and deletes entries. It is
// called again after any concurrent update, and its error is returned unwrapped. Other errors: ErrTooMany, and
// metadata.ErrUnavailable, after which the change may have been made.
func (s *Store) Update(ctx context.Context, change func(Set) error) error {
	return s.hash.Update(ctx, func(fields map[string]string) (map[string]string, error) {
		before, err := decodeSet(fields)
		if err != nil {
			return nil, err
		}
		after := maps.Clone(before)
		if err := change(after); err != nil {
			return nil, err
		}
		return writesFor(fields, before, after)
	})
}

// writesFor returns the fields that turn one set into another. An empty value deletes its field.
func writesFor(fields map[string]string, before, after Set) (map[string]string, error) {
	writes := map[string]string{}
	for name := range before {
		if after[name] == nil {
			writes[name] = ""
		}
	}

	bytes := 0
	for name, v := range after {
		if v == before[name] {
			bytes += len(fields[name])
			continue
		}

		encoded, err := json.Marshal(v)
		if err != nil {
			return nil, fmt.Errorf("encode view %s: %w", name, err)
		}
		writes[name] = string(encoded)
		bytes += len(encoded)
	}

	if len(after) > maxViews || bytes > maxBytes {
		return nil, ErrTooMany
	}
	if len(writes) > 0 {
		writes[writeField] = rand.Text()
	}
	return writes, nil
}
