package direct

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/readers"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// readerPoll is how often a command checks whether Redis has taken over a change of its readers.
const readerPoll = 50 * time.Millisecond

// CreateReader gives a native reader a login to the Redis that korvet runs, and returns once that login works.
func CreateReader(ctx context.Context, c *config.Config, name string) (login redisconn.Credentials, _ error) {
	err := withReaders(c, func(s readers.Store) (err error) {
		login, err = s.Create(ctx, name)
		Audit(ctx, c, Change("create", "redis-reader", name), err)
		if err != nil {
			return err
		}
		return awaitReader(ctx, s, name, true)
	})
	return login, err
}

// DeleteReader removes a native reader's login, and returns once the primary has closed its connections.
func DeleteReader(ctx context.Context, c *config.Config, name string) error {
	return withReaders(c, func(s readers.Store) error {
		err := s.Delete(ctx, name)
		Audit(ctx, c, Change("delete", "redis-reader", name), err)
		if err != nil {
			return err
		}
		return awaitReader(ctx, s, name, false)
	})
}

// ListReaders returns the names of the native readers that have a login.
func ListReaders(ctx context.Context, c *config.Config) (names []string, _ error) {
	err := withReaders(c, func(s readers.Store) (err error) {
		names, err = s.List(ctx)
		return err
	})
	return names, err
}

func withReaders(c *config.Config, use func(readers.Store) error) error {
	runsRedis := c.Messages.ChildServer != nil || c.Messages.Peers.Enabled()
	if !runsRedis && !backend.AwaitsChild(c.Redis) {
		return errors.New("the records are in your own Redis: give readers a user there, as 'korvet docs reference/redis' shows")
	}

	client, err := backend.Client(c.Redis)
	if err != nil {
		return err
	}
	defer client.Close()
	return use(readers.Store{Redis: client, Namespace: c.Namespace})
}

func awaitReader(ctx context.Context, s readers.Store, name string, wanted bool) error {
	for {
		inForce, err := s.InForce(ctx, name)
		if err == nil && inForce == wanted {
			return nil
		}
		if !wait.Sleep(ctx, readerPoll) {
			return fmt.Errorf("the change is stored, but takes effect only while a broker of this release runs Redis: %w", ctx.Err())
		}
	}
}
