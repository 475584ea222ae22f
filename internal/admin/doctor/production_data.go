package doctor

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/health/durability"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
)

// The points of the checklist that keep the data, and size the installation.

func (l *checklist) replication(ctx context.Context, c Check) []Finding {
	source, closeClients, err := direct.OpenDurability(l.Config)
	if err != nil {
		return []Finding{c.Fail("cannot be checked: "+err.Error(), RedisFix)}
	}
	defer closeClients()
	report, err := source.Read(ctx)
	if err != nil {
		return []Finding{c.Fail("cannot be checked: "+err.Error(), RedisFix)}
	}

	findings := l.redisFailures(c, "persistence")
	alone := slices.ContainsFunc(report.Primaries, func(p durability.Primary) bool { return len(p.Replicas)+p.Expected == 0 })
	switch {
	case report.Refusing() || report.AtRisk():
		return append(findings, c.Fail(report.Survives, "resolve the findings about durability"))
	case alone && report.Peers == nil:
		return append(findings, c.Warn(report.Survives,
			"run three machines (see 'korvet docs guides/growing'), or give your own Redis a replica"))
	}
	return append(findings, c.Pass(report.Survives))
}

func (l *checklist) dataDisk(_ context.Context, c Check) []Finding {
	dir, found := l.childDir()
	switch {
	case !l.runsRedis():
		return []Finding{c.Pass("korvet does not run this Redis, and cannot see its disk")}
	case !found:
		return []Finding{c.Warn("this machine has no data directory to check", "run this check on each machine that runs Redis")}
	}

	const fix = "move korvet.redis.data-dir to a local disk or volume"
	switch kind, volatile := unsuitableFileSystem(dir); {
	case volatile:
		return []Finding{c.Fail(fmt.Sprintf("on this machine, %s is on %s, which loses it with the machine or container", dir, kind), fix)}
	case kind != "":
		return []Finding{c.Warn(fmt.Sprintf("on this machine, %s is on %s, where a stall or a lost lock can damage it", dir, kind), fix)}
	}
	return []Finding{c.Pass("on this machine, " + dir + " is not in memory, in a container's own layer or on a network file system")}
}

func (l *checklist) objectStore(_ context.Context, c Check) []Finding {
	remote := &l.Storage.Remote
	const fix = "set " + backend.RemotePathSetting + " to a bucket; 'korvet tables move' takes the tables there"
	switch {
	case remote.Path == "":
		return []Finding{c.Fail("there is no store, so all records must fit in Redis, and nothing outlasts it",
			"set "+backend.RemotePathSetting+" to a bucket")}
	case !remote.RecoveryFile.Enabled:
		return []Finding{c.Fail("the store has no recovery file", "set korvet.storage.remote.recovery-file.enabled=true")}
	case strings.HasPrefix(remote.Path, "file:") && l.runsRedis() && !l.Redis.Peers.Enabled():
		return []Finding{c.Warn("the store is a directory on the machine that has Redis, so the two may be lost together", fix)}
	}
	return []Finding{c.Pass("the tables and the recovery file are in " + remote.Path)}
}

func (l *checklist) recoveryKey(ctx context.Context, c Check) []Finding {
	if l.Storage.Remote.RecoveryFile.Key != "" {
		return []Finding{c.Pass("the key is set; keep a copy of it outside Redis and the store")}
	}

	// A cluster whose clients log in with tokens, tickets or certificates may never have a user.
	const fix = "set korvet.storage.remote.recovery-file.encryption-key on every broker and worker"
	users, err := backend.NewUserStore(l.client, l.Config, slog.New(slog.DiscardHandler)).List(ctx)
	if err == nil && len(users) == 0 {
		return []Finding{c.Warn("there are no users yet, and later ones would be lost with Redis", fix)}
	}
	return []Finding{c.Fail("the users would be lost with Redis", fix)}
}

// retention finds the topics that will lose records although nobody has chosen that.
func (l *checklist) retention(_ context.Context, c Check) []Finding {
	week := (7 * 24 * time.Hour).Milliseconds()
	unchosen := l.topicsWhere(func(t *metadata.Topic) bool {
		_, isOwn := t.Configs["retention.ms"]
		return t.Config.Delete && t.Config.RetentionMs == week && !isOwn && !t.Config.KeepsHistory
	})
	if len(unchosen) > 0 {
		return []Finding{c.Warn("these topics lose records after the default of seven days: "+firstNames(unchosen),
			"set retention.ms or "+topicconfig.TableRetention+" on each with 'korvet topics alter', even if seven days is right")}
	}

	protected := l.topicsWhere(func(t *metadata.Topic) bool { return topicconfig.Protected(t.Configs) })
	return []Finding{c.Pass(fmt.Sprintf("no topic loses records by default; %d of %d are protected against deletion",
		len(protected), len(l.topics)))}
}

func (l *checklist) producers(_ context.Context, c Check) []Finding {
	findings := l.eachBroker(c, func(broker string, s metadata.Safeguards) []Finding {
		topic := s.UnsafeTopic
		if topic == "" {
			return nil
		}
		if l.hides(topic) {
			topic = "a topic that ACLs hide from you"
		}
		return []Finding{c.Warn(broker+" has got records without acks=all or idempotence, most recently for "+topic,
			"set enable.idempotence=true in that topic's producers")}
	})
	return c.orPass(findings, "no broker has got records without them in the last hour")
}

func (l *checklist) memoryLimit(_ context.Context, c Check) []Finding {
	return c.orPass(l.redisFailures(c, "maxmemory"), "Redis has a limit; lower it if other programs share its machine")
}

func (l *checklist) layout(_ context.Context, c Check) []Finding {
	if l.Storage.Layout == record.RecordLayout.String() {
		return []Finding{c.Warn("new topics get the slower record layout",
			"set korvet.storage.layout=batch, unless programs read the records straight from Redis")}
	}
	return []Finding{c.Pass("new topics get the " + l.Storage.Layout + " layout")}
}

func (l *checklist) autoCreation(_ context.Context, c Check) []Finding {
	if l.Broker.AutoCreateTopics {
		return []Finding{c.Warn("a misspelt name becomes a topic", "set korvet.broker.auto-create-topics-enable=false")}
	}
	return []Finding{c.Pass("clients cannot create a topic just by using it")}
}

func (l *checklist) nightlyBackups(ctx context.Context, c Check) []Finding {
	if obstacle, _ := backend.BackupObstacle(l.Config); obstacle != "" {
		return []Finding{c.Warn("korvet cannot back this installation up, because "+obstacle,
			"see 'korvet docs reference/recovery#installations-that-need-another-way'")}
	}
	if l.Backup.MaxAge == 0 {
		return []Finding{c.Warn("no backup is expected, because korvet.backup.max-age is 0", scheduleHelp)}
	}

	findings := l.opened(openRedis, l.backups)(ctx)
	if len(findings) == 0 {
		return []Finding{c.Fail("cannot be checked", RedisFix)}
	}
	age := findings[0]
	if age.Fix != "" {
		return []Finding{c.Fail(age.Message, age.Fix)}
	}
	return []Finding{c.Pass(age.Message)}
}

func (l *checklist) rehearsal(_ context.Context, c Check) []Finding {
	return []Finding{c.Pass("not checked: restore a backup, kill a machine and recover on a test installation")}
}
