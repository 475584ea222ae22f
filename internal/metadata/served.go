package metadata

import (
	"context"
	_ "embed"
	"fmt"

	"github.com/redis/rueidis"
)

// Served says from which stores a cluster may serve tables' files without surprising its operator. Each value includes
// those before it. See docs/adr/served-tables.md#who-gets-credentials.
type Served int

// The values are stored in the field always_served of korvet:meta.
const (
	ServedNothing     Served = iota // the cluster began before 0.6.0, or was recovered
	ServedDirectories               // it began on 0.6.0
	ServedAllStores
)

//go:embed scripts/served_secret.lua
var servedSecretLua string

// ShareServedSecret returns the secret that brokers add to the signing key in a bucket. If Redis has none, it stores
// the proposed one.
func ShareServedSecret(ctx context.Context, client rueidis.Client, namespace, proposed string) (string, error) {
	key := metaKey(namespace)
	secret, err := rueidis.NewLuaScript(servedSecretLua).Exec(ctx, client, []string{key}, []string{proposed}).ToString()
	if err != nil {
		return "", fmt.Errorf("share a secret in %s: %w: %w", key, ErrUnavailable, err)
	}
	return secret, nil
}
