// Package served runs commands inside a broker, for a client that lacks the broker's settings. It calls the code that
// the commands run when they have the settings, and so uses connections of its own, which no client's request waits
// for. It is the only package of admin that the broker's wiring may import, and does nothing unless a client asks.
package served

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/admin/doctor"
	"github.com/korvet-io/korvet/internal/admin/topicstats"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// maxEntriesBytes bounds the encoded entries of a measurement. The most that a command sends take about half of it.
const maxEntriesBytes = 1 << 20

// Commands is safe for concurrent use. Its caller checks the ACL that a command needs.
type Commands struct {
	cfg     *config.Config
	version string

	// Each command has its own queue, so that a long verification keeps nobody from running the doctor.
	doctors, verifications, measurements, upgrades *queue

	mu     sync.Mutex
	tables *direct.Storage // kept open, because the clients of stores and catalogs cannot be closed
}

// New takes the settings of a running broker.
func New(c config.Config, version string) *Commands {
	if c.Redis.URI == "" && !c.Redis.Peers.Enabled() {
		c.Redis.Configured = true // The broker has chosen the Redis at the default address.
	}
	return &Commands{
		cfg: &c, version: version,
		doctors: newQueue(), verifications: newQueue(), measurements: newQueue(), upgrades: newQueue(),
	}
}

// Doctor runs the checks of korvet doctor. options is a doctor.Options in JSON.
func (c *Commands) Doctor(ctx context.Context, access acl.Access, options string) (any, error) {
	var o doctor.Options
	if err := json.Unmarshal([]byte(options), &o); err != nil {
		return nil, fmt.Errorf("read the options: %w", err)
	}
	if o.Timeout <= 0 {
		return nil, errors.New("read the options: the timeout must be greater than 0")
	}
	o.Timeout = min(o.Timeout, reportwire.Timeout)
	o.Access = access

	return c.doctors.run(ctx, func() (any, error) {
		o.Tables, _ = c.openTables(ctx) // A check reports the failure.
		return doctor.OnBroker(doctor.Diagnose(ctx, c.cfg, o), c.cfg.Broker), nil
	})
}

// Verify verifies the tables of a name, except those of the topics for which hides returns true.
func (c *Commands) Verify(
	ctx context.Context, hides func(topic string) bool, name string, progress func(inspect.Progress),
) (any, error) {
	progress(inspect.Progress{Queued: true})
	return c.verifications.run(ctx, func() (any, error) {
		progress(inspect.Progress{})
		tables, err := c.openTables(ctx)
		if err != nil {
			return nil, err
		}
		storage, err := tables.WithRedis(c.cfg)
		if err != nil {
			return nil, err
		}
		defer storage.Close()

		source, err := storage.Inspector(c.version)
		if err != nil {
			return nil, err
		}
		source.Hides = hides
		return source.VerifyNamed(ctx, name, progress)
	})
}

// MeasureMemory measures a list of topicstats.Entry, in JSON, in the Redis for messages.
func (c *Commands) MeasureMemory(ctx context.Context, access acl.Access, encoded string) (any, error) {
	if len(encoded) > maxEntriesBytes {
		return nil, errors.New("read the entries: there are too many")
	}

	return c.measurements.run(ctx, func() (any, error) {
		var entries []topicstats.Entry
		if err := json.Unmarshal([]byte(encoded), &entries); err != nil {
			return nil, fmt.Errorf("read the entries: %w", err)
		}

		client, address, err := direct.MessagesRedis(c.cfg)
		if err != nil {
			return nil, err
		}
		defer client.Close()

		if !access.Allows(acl.Describe, acl.Cluster, acl.ClusterName) { // as for korvet cluster info
			address = ""
		}
		return topicstats.InRedis(client, address, c.cfg.Namespace)(ctx, entries)
	})
}

// CheckUpgrade is korvet upgrade --dry-run.
func (c *Commands) CheckUpgrade(ctx context.Context) (any, error) {
	return c.upgrades.run(ctx, func() (any, error) { return direct.Upgrade(ctx, c.cfg, true) })
}

// Upgrade raises the storage format. format must be the newest that this broker knows.
func (c *Commands) Upgrade(ctx context.Context, format int) error {
	if format != metadata.NewestFormat {
		return fmt.Errorf("this broker can raise the storage format only to %d", metadata.NewestFormat)
	}

	_, err := c.upgrades.run(ctx, func() (any, error) { return direct.Upgrade(ctx, c.cfg, false) })
	return err
}

// NoTableError is the error of a command for a name that no topic with a table has.
func NoTableError(name string) error { return direct.NoTableError(name) }

func (c *Commands) openTables(ctx context.Context) (_ *direct.Storage, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tables == nil { // A store may keep the context for renewing its credentials.
		c.tables, err = direct.OpenTables(context.WithoutCancel(ctx), c.cfg)
	}
	return c.tables, err
}
