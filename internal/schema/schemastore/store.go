// Package schemastore keeps the schema registry's state in Redis, copies schemas to the object store, issues their ids
// and caches them compiled. See docs/adr/schema-registry.md.
package schemastore

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/redis/rueidis"
	"golang.org/x/sync/singleflight"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/schema"
)

// IndexHash follows the namespace in the key of the index, which has everything but the texts.
const IndexHash = "schemas"

// TextsHash returns what follows the namespace in the key of the texts. That key shares the index's slot, so no replica
// has an entry without its text.
func TextsHash(namespace string) string {
	return IndexHash + ":texts:{" + namespace + ":" + IndexHash + "}"
}

// ErrConflict means that the registry has changed since the state on which a commit was based.
var ErrConflict = errors.New("the registry was changed concurrently")

// Options configure a Store.
type Options struct {
	Namespace string
	Timeout   time.Duration // bounds each Redis call
	Archive   *Archive      // nil without an object store
	Gate      Gate          // nil without an object store
	Log       *slog.Logger
}

// Store is one process's access to the registry's state. It sends requests only when it is used, and it is safe for
// concurrent use. If Redis or the object store fails, errors wrap metadata.ErrUnavailable.
type Store struct {
	opt      Options
	redis    rueidis.Client
	index    *metadata.CachedHash[*State]
	textsKey string
	ids      *idIssuer
	cache    *cache
	loading  singleflight.Group
}

var _ schema.Source = (*Store)(nil)

// New returns a store. The caller keeps ownership of the client.
func New(client rueidis.Client, opt Options) *Store {
	s := &Store{
		opt: opt, redis: client, textsKey: opt.Namespace + ":" + TextsHash(opt.Namespace),
		ids: newIDIssuer(client, opt), cache: newCache(),
	}
	hash := metadata.HashOptions{Key: opt.Namespace + ":" + IndexHash, Timeout: opt.Timeout, Log: opt.Log}
	s.index = metadata.NewCachedHash(client, hash, func(fields map[string]string) (*State, error) {
		return decodeState(fields, s.index.Last())
	})
	return s
}

// Current returns a state that has every change made before the call. That takes one command if nothing has changed.
// After a restart or failover of Redis, it waits for the schemas that Redis may have forgotten.
func (s *Store) Current(ctx context.Context) (*State, error) {
	gate := s.opt.Gate
	if gate == nil {
		return s.index.Current(ctx)
	}
	for {
		if err := gate.Await(ctx); err != nil {
			return nil, err
		}
		state, err := s.index.Current(ctx)
		if err != nil || !gate.Holding() { // the read may have been the first on a new server
			return state, err
		}
	}
}

// Cached returns the last state that was read, or nil. It sends no command.
func (s *Store) Cached() *State { return s.index.Last() }

// Commit applies a change atomically if base is still the current state, and returns ErrConflict otherwise. texts are
// those of the entries that the change adds. A change without texts also works on a full Redis.
func (s *Store) Commit(ctx context.Context, base *State, change Change, texts ...string) error {
	if err := s.putTexts(ctx, texts); err != nil {
		return err
	}
	writes := maps.Clone(change)
	writes[changeField] = rand.Text()
	err := s.index.Update(ctx, func(fields map[string]string) (map[string]string, error) {
		if fields[changeField] != base.change {
			return nil, ErrConflict
		}
		return writes, nil
	})
	if err != nil {
		return err
	}
	return s.putTexts(ctx, texts) // a failover between the two writes may have lost the first
}

// Persist makes every state that has been read as safe as a Commit does. Call it before an id from a state goes to a
// serializer, because the Commit that added the id may still be waiting, or may have failed to be confirmed.
func (s *Store) Persist(ctx context.Context) error { return s.index.Persist(ctx) }

// NextID issues an id that is above all in a state and has never been issued.
func (s *Store) NextID(ctx context.Context, state *State) (int32, error) {
	return s.ids.next(ctx, state.maxID)
}

// ErrIDTaken means that the object store has another schema with an id, which Redis must have lost.
var ErrIDTaken = errors.New("the object store has another schema with this id")

// ReserveID keeps NextID from issuing the id of an entry that is about to be imported. It may return ErrIDTaken.
func (s *Store) ReserveID(ctx context.Context, e *Entry) error {
	a := s.opt.Archive
	if a == nil {
		return nil
	}
	switch stored, err := a.read(ctx, e.ID); {
	case err != nil:
		return err
	case stored != nil && stored.Fingerprint != e.Fingerprint:
		return ErrIDTaken
	}
	_, err := a.claimBlock(ctx, int64(e.ID)/blockSize)
	return err
}

// TextSum returns Entry.TextSum for a text.
func TextSum(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:16])
}

func (s *Store) putTexts(ctx context.Context, texts []string) error {
	ctx, cancel := context.WithTimeout(ctx, s.opt.Timeout)
	defer cancel()
	for _, text := range texts {
		sum := TextSum(text)
		exists, err := s.redis.Do(ctx, s.redis.B().Hexists().Key(s.textsKey).Field(sum).Build()).AsBool()
		if err == nil && !exists {
			err = redisconn.Durably(ctx, s.redis, s.textsKey, func() error {
				return s.redis.Do(ctx, s.redis.B().Hsetnx().Key(s.textsKey).Field(sum).Value(text).Build()).Error()
			})
		}
		if err != nil {
			return unavailable("store schema", err)
		}
	}
	return nil
}

// Definition returns an entry's source. It returns schema.ErrNotFound if the text was lost.
func (s *Store) Definition(ctx context.Context, e *Entry) (schema.Definition, error) {
	def := schema.Definition{Format: e.Format, References: e.References}
	if cached := s.cache.get(e); cached != nil {
		def.Text = cached.Definition().Text
		return def, nil
	}
	var err error
	def.Text, err = s.readText(ctx, e)
	return def, err
}

func (s *Store) readText(ctx context.Context, e *Entry) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.opt.Timeout)
	defer cancel()
	text, err := s.redis.Do(ctx, s.redis.B().Hget().Key(s.textsKey).Field(e.TextSum).Build()).ToString()
	if rueidis.IsRedisNil(err) {
		if err = redisconn.Verify(ctx, s.redis, s.textsKey); err == nil {
			return "", fmt.Errorf("%w: Redis has lost the text of schema %d", schema.ErrNotFound, e.ID)
		}
	}
	if err != nil {
		return "", unavailable(fmt.Sprintf("read schema %d", e.ID), err)
	}
	return text, nil
}

// unavailable wraps a failure of Redis or the object store.
func unavailable(action string, err error) error {
	if refusal := metadata.Refusal(err); refusal != nil {
		err = refusal
	}
	return fmt.Errorf("%s: %w: %w", action, metadata.ErrUnavailable, err)
}
