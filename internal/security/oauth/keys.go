package oauth

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/security"
)

const (
	downloadTimeout = 5 * time.Second
	// downloadPause separates downloads, which anybody can trigger with an unknown key id.
	downloadPause = time.Second
)

// keyCache holds the provider's keys. They stay in use while the provider is down.
type keyCache struct {
	url    string
	client *http.Client
	state  atomic.Pointer[keyState]
	wake   chan struct{}
}

// keyState is immutable.
type keyState struct {
	keys     []jose.JSONWebKey
	err      error         // of the last download
	replaced chan struct{} // closed after the next download
}

func newKeyCache(o Options) *keyCache {
	c := &keyCache{url: o.KeysURL, wake: make(chan struct{}, 1), client: &http.Client{
		Timeout:   downloadTimeout,
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: o.TLS, DisableKeepAlives: true},
		// A redirect could lead from https to http.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	c.state.Store(&keyState{replaced: make(chan struct{})})
	return c
}

// matching returns all keys for a token without a key id.
func (s *keyState) matching(id string) []jose.JSONWebKey {
	if id == "" {
		return s.keys
	}
	return (&jose.JSONWebKeySet{Keys: s.keys}).Key(id)
}

// find returns the keys with an id. For an unknown id it waits for a download, since the provider may have rotated its keys.
func (c *keyCache) find(ctx context.Context, id string) ([]jose.JSONWebKey, error) {
	state := c.state.Load()
	if keys := state.matching(id); len(keys) > 0 {
		return keys, nil
	}
	select {
	case c.wake <- struct{}{}:
	default:
	}
	var err error
	select {
	case <-state.replaced:
		state = c.state.Load()
		err = state.err
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: load JWKS: %w", security.ErrUnavailable, err)
	}
	return state.matching(id), nil
}

func (c *keyCache) run(ctx context.Context, interval time.Duration, log *slog.Logger) {
	for {
		before := c.state.Load()
		keys, err := c.load(ctx)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			if keys = before.keys; before.err == nil {
				log.Warn("cannot load the OAuth provider's keys", "cached_keys", len(keys), "error", err)
			}
		}
		c.state.Store(&keyState{keys: keys, err: err, replaced: make(chan struct{})})
		close(before.replaced)
		select {
		case <-time.After(downloadPause):
		case <-ctx.Done():
		}
		select {
		case <-time.After(interval - downloadPause):
		case <-c.wake:
		case <-ctx.Done():
			return
		}
	}
}

// load returns the signing keys. It skips keys of unknown types (RFC 7517, section 5).
func (c *keyCache) load(ctx context.Context) ([]jose.JSONWebKey, error) {
	data, err := c.download(ctx)
	if err != nil {
		return nil, err
	}
	var set struct{ Keys []json.RawMessage }
	if json.Unmarshal(data, &set) != nil || set.Keys == nil {
		return nil, errors.New("the content is not a JSON Web Key Set")
	}
	var keys []jose.JSONWebKey
	for _, raw := range set.Keys {
		var key jose.JSONWebKey
		if key.UnmarshalJSON(raw) == nil && key.IsPublic() && key.Use != "enc" {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

func (c *keyCache) download(ctx context.Context) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.url, nil)
	if err != nil {
		return nil, err
	}
	if req.URL.Scheme == "file" {
		return secretfile.Read(req.URL.Path)
	}
	resp, err := c.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the provider responded with %s", resp.Status)
	}
	return secretfile.ReadAll("the response", resp.Body)
}
