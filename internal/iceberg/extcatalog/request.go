package extcatalog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog"
)

// DefaultTimeout is the default of Settings.Timeout.
const DefaultTimeout = time.Minute

// maxHiveCalls bounds the connections to a Hive metastore, including those of calls that have timed out.
const maxHiveCalls = 16

// errUnreachable means that the catalog could not be opened, so no request was sent.
var errUnreachable = errors.New("reach catalog")

// request runs f against the catalog with the request timeout, and redacts its error.
func request[T any](ctx context.Context, c *Catalog, f func(context.Context, catalog.Catalog) (T, error)) (T, error) {
	timed, cancel := context.WithTimeout(ctx, c.settings.Timeout)
	defer cancel()
	result, err := dispatch(timed, c, f)
	if err != nil && ctx.Err() == nil && timed.Err() != nil {
		err = fmt.Errorf("the catalog did not respond within %v: %w", c.settings.Timeout, err)
	}
	return result, c.redact(err)
}

func dispatch[T any](
	ctx context.Context, c *Catalog, f func(context.Context, catalog.Catalog) (T, error),
) (result T, err error) {
	if c.settings.Type == "hive" {
		return callHive(ctx, c, f)
	}
	cat, err := c.open(ctx)
	if err != nil {
		return result, err
	}
	return f(ctx, cat)
}

// open returns the catalog's client, creating it on first use.
func (c *Catalog) open(ctx context.Context) (catalog.Catalog, error) {
	if cat := c.opened.Load(); cat != nil {
		return *cat, nil
	}
	select {
	case c.opening <- struct{}{}:
		defer func() { <-c.opening }()
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %w", errUnreachable, ctx.Err())
	}
	if cat := c.opened.Load(); cat != nil {
		return *cat, nil
	}
	clientCtx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // the client retains this context
	stop := context.AfterFunc(ctx, cancel)
	cat, err := c.load(clientCtx)
	if !stop() && err == nil {
		err = fmt.Errorf("%w: %w", errUnreachable, ctx.Err())
	}
	if err != nil {
		cancel()
		return nil, err
	}
	c.opened.Store(&cat)
	return cat, nil
}

func (c *Catalog) load(ctx context.Context) (catalog.Catalog, error) {
	p := iceberg.Properties(maps.Clone(c.settings.Properties))
	p["type"], p["uri"] = c.settings.Type, c.settings.URI
	cat, err := connect(ctx, p)
	if err != nil {
		return nil, fmt.Errorf("%w of type %s: %w", errUnreachable, c.settings.Type, err)
	}
	return cat, nil
}

// callHive runs f on its own metastore connection, because the Hive client serves one caller at a time, does not
// recover from a broken connection, and has no deadlines. A call that times out keeps running until its connection
// ends.
func callHive[T any](
	ctx context.Context, c *Catalog, f func(context.Context, catalog.Catalog) (T, error),
) (result T, err error) {
	select {
	case c.calls <- struct{}{}:
	case <-ctx.Done():
		return result, fmt.Errorf("%w: %w", errUnreachable, ctx.Err())
	}
	type outcome struct {
		result T
		err    error
	}
	done := make(chan outcome, 1)
	go func() {
		defer func() { <-c.calls }()
		var a outcome
		a.result, a.err = callOnNewConnection(ctx, c, f)
		done <- a
	}()
	select {
	case a := <-done:
		return a.result, a.err
	case <-ctx.Done():
		return result, ctx.Err()
	}
}

// callOnNewConnection runs f on a new connection. It turns the client's panic on a malformed response into an error.
func callOnNewConnection[T any](
	ctx context.Context, c *Catalog, f func(context.Context, catalog.Catalog) (T, error),
) (result T, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("call catalog: malformed response: %v", p)
		}
	}()
	cat, err := c.load(ctx)
	if err != nil {
		return result, err
	}
	if closer, ok := cat.(io.Closer); ok {
		defer func() { _ = closer.Close() }()
	}
	return f(ctx, cat)
}
