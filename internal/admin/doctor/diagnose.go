package doctor

import (
	"context"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// Options are those of Diagnose. A command that asks a broker sends them in JSON.
type Options struct {
	// Timeout limits each check.
	Timeout time.Duration `json:"timeout"`
	// Production adds the checklist for production.
	Production bool `json:"production,omitempty"`

	// The rest is set by the process that runs the checks.

	// AsClient means that the installation may be on other machines, so no Redis is assumed at the default address.
	AsClient bool `json:"-"`
	// Access limits the topics that findings name. The zero value allows all.
	Access acl.Access `json:"-"`
	// Tables is the store, if it is open already.
	Tables *direct.Storage `json:"-"`
}

// diagnosis has a method for each check that needs a broker's settings.
type diagnosis struct {
	*config.Config
	timeout    time.Duration
	access     acl.Access
	openTables *direct.Storage // nil: each check opens the store
}

// Diagnose checks the installation that a broker's settings describe.
func Diagnose(ctx context.Context, c *config.Config, o Options) []Finding {
	d := diagnosis{Config: new(*c), timeout: o.Timeout, access: o.Access, openTables: o.Tables}
	d.Redis.Timeout, d.Messages.Timeout = o.Timeout, o.Timeout

	findings := d.installation(ctx, o.AsClient)
	if o.Production {
		findings = append(findings, d.production(ctx)...)
	}
	return append(findings, d.accessNotice()...)
}

// installation runs the checks that the state of Redis allows.
func (d diagnosis) installation(ctx context.Context, asClient bool) []Finding {
	if d.Redis.Peers.Enabled() {
		return d.replicated(ctx)
	}
	if backend.AwaitsChild(d.Redis) {
		return d.withoutRedis(ctx, asClient)
	}
	return d.withRedis(ctx)
}

// withoutRedis runs the checks that need no Redis, and reports that there is none.
func (d diagnosis) withoutRedis(ctx context.Context, asClient bool) []Finding {
	check := Check{Area: "redis"}
	report := check.Fail
	if asClient {
		report = check.Warn
	}

	missing := report("the settings name no Redis, and no broker of this user runs its own",
		"give the broker's settings with --config or --redis-uri, or start 'korvet server'")
	if dir, found := d.childDir(); found {
		missing = report("no broker of this user runs the child Redis in "+dir,
			"start the broker, or read its log if it does not start; run this check as its user")
	}
	return append(Run(ctx, d.store, d.disk, d.foreignFiles), missing)
}

// withRedis runs all checks.
func (d diagnosis) withRedis(ctx context.Context) []Finding {
	return Run(ctx,
		d.redis,
		d.durability,
		d.opened(openRedis, d.memory),
		d.opened(openRedis, d.messageSizes),
		d.disk,
		d.connected(d.overflow),
		d.connected(d.declaredTopics),
		d.store,
		d.missingStore,
		d.opened(openRedis, d.capacity),
		d.opened(openRedis, d.tables),
		d.connected(d.materializedViews),
		d.opened(d.openStorage, d.lostRecords),
		d.ignoredSnapshot,
		d.opened(d.openStorage, d.recovery),
		d.opened(openRedis, d.backups),
		d.damagedEnds,
		d.opened(openRedis, d.topicRestores),
		d.foreignFiles,
		d.opened(d.openStorage, d.columns),
		d.connected(d.layouts),
		d.brokers,
	)
}

// opener opens the parts of the storage that a check needs.
type opener func(context.Context, *config.Config) (*direct.Storage, error)

func openRedis(_ context.Context, c *config.Config) (*direct.Storage, error) {
	return direct.OpenRedis(c)
}

func (d diagnosis) openStorage(ctx context.Context, c *config.Config) (*direct.Storage, error) {
	if d.openTables != nil {
		return d.openTables.WithRedis(c)
	}
	return direct.OpenStorage(ctx, c)
}

// opened gives a check its storage. Other checks report a Redis or a store that is not set or cannot be opened.
func (d diagnosis) opened(open opener, check func(context.Context, *direct.Storage) []Finding) Step {
	return func(ctx context.Context) []Finding {
		ctx, cancel := context.WithTimeout(ctx, d.timeout)
		defer cancel()

		s, err := open(ctx, d.Config)
		if err != nil {
			return nil
		}
		defer s.Close()

		return check(ctx, s)
	}
}

// connected gives a check a client of the Redis for metadata. Other checks report a Redis that cannot be read.
func (d diagnosis) connected(check func(context.Context, rueidis.Client) []Finding) Step {
	return func(ctx context.Context) []Finding {
		ctx, cancel := context.WithTimeout(ctx, d.timeout)
		defer cancel()
		client, err := backend.Client(d.Redis)
		if err != nil {
			return nil
		}
		defer client.Close()
		return check(ctx, client)
	}
}
