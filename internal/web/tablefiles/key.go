package tablefiles

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

const (
	// keyFile is in the namespace's folder, outside every table. So all brokers that share the tables share the key, and
	// it outlasts restarts and whatever happens to Redis.
	keyFile  = remote.ServedFolder + "/key"
	keyBytes = 32
)

// signingKey is the key from which secret access keys are derived. A process keeps the first one that it gets.
type signingKey struct {
	log   *slog.Logger
	known atomic.Pointer[[]byte]
}

// load returns the key, or objstore.ErrNotFound if no credentials have been issued.
func (k *signingKey) load(ctx context.Context, tier *remote.Tier) ([]byte, error) {
	if key := k.known.Load(); key != nil {
		return *key, nil
	}

	key, err := tier.Store.Read(ctx, tier.NamespaceFolder()+keyFile)
	if err != nil {
		return nil, fmt.Errorf("load signing key: %w", err)
	}
	if len(key) != keyBytes {
		return nil, fmt.Errorf("the signing key %s in the tables' store is damaged: delete it", keyFile)
	}
	return k.keep(key), nil
}

// ensure returns the key, and creates it if there is none.
func (k *signingKey) ensure(ctx context.Context, tier *remote.Tier) ([]byte, error) {
	key, err := k.load(ctx, tier)
	if !errors.Is(err, objstore.ErrNotFound) {
		return key, err
	}

	key = make([]byte, keyBytes)
	_, _ = rand.Read(key) // It never fails.
	err = tier.Store.PutIfAbsent(ctx, tier.NamespaceFolder()+keyFile, key)
	switch {
	case errors.Is(err, objstore.ErrExists):
		return k.load(ctx, tier)
	case errors.Is(err, objstore.ErrFull), errors.Is(err, objstore.ErrDenied):
		k.log.Warn("cannot store the signing key: the credentials for tables' files work only on this broker, "+
			"until it restarts", "error", err)
	case err != nil:
		return nil, fmt.Errorf("store signing key: %w", err)
	}
	return k.keep(key), nil
}

func (k *signingKey) keep(key []byte) []byte {
	k.known.CompareAndSwap(nil, &key)
	return *k.known.Load()
}
