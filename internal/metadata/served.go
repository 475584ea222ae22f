package metadata

import (
	"context"
	_ "embed"
	"fmt"

	"github.com/redis/rueidis"
)

// servesBuckets is the value of always_served in korvet:meta for a cluster that may serve the files in a bucket without
// its operator's consent. See docs/adr/served-tables.md#who-gets-credentials.
const servesBuckets = "2"

// MarkAlwaysServed restores Installation.AlwaysServed.
func (r *Restorer) MarkAlwaysServed(ctx context.Context) error {
	return setInstallationMarker(ctx, r.Redis, metaKey(r.Namespace), "", "always_served", servesBuckets)
}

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
