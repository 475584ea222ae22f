package direct

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
)

// Upgraded is the result of Upgrade.
type Upgraded struct {
	From   int  `json:"from"`
	To     int  `json:"to"`
	DryRun bool `json:"dry_run"`
}

// upgradePoll is how often Upgrade checks whether the brokers have noticed the new format.
const upgradePoll = 100 * time.Millisecond

// upgrade holds the connections of one Upgrade.
type upgrade struct {
	cfg            *config.Config
	meta, messages rueidis.Client
}

// Upgrade raises the storage format in both Redis servers, unless a broker or worker is too old, and waits until all
// brokers use it. It may be repeated.
func Upgrade(ctx context.Context, c *config.Config, dryRun bool) (result Upgraded, err error) {
	u := upgrade{cfg: c}
	u.meta, err = backend.Client(c.Redis)
	if err != nil {
		return result, err
	}
	defer u.meta.Close()
	u.messages, err = backend.Client(c.Messages)
	if err != nil {
		return result, err
	}
	defer u.messages.Close()
	installation, err := u.readInstallation(ctx)
	if err != nil {
		return result, err
	}
	result = Upgraded{From: installation.Format, To: metadata.NewestFormat, DryRun: dryRun}
	if _, err := u.checkProcesses(ctx); err != nil || dryRun {
		return result, err
	}

	change := Change("upgrade", "feature", reportwire.FormatFeature).With("to", strconv.Itoa(result.To))
	defer func() { Audit(ctx, c, change, err) }()
	for _, client := range []rueidis.Client{u.messages, u.meta} { // brokers act on the latter
		if err := metadata.RaiseFormat(ctx, client, c.Namespace, installation.ClusterID); err != nil {
			return result, err
		}
	}
	if err := u.awaitBrokers(ctx); err != nil {
		return result, fmt.Errorf("the storage format is %d now, but: %w", result.To, err)
	}
	return result, nil
}

// readInstallation returns the cluster's id and the lower of the two servers' formats.
func (u *upgrade) readInstallation(ctx context.Context) (metadata.InstallationMarker, error) {
	installation, err := metadata.ReadInstallationMarker(ctx, u.meta, u.cfg.Namespace)
	if err != nil {
		return installation, err
	}
	other, err := metadata.ReadInstallationMarker(ctx, u.messages, u.cfg.Namespace)
	if err == nil && other.ClusterID != installation.ClusterID {
		err = fmt.Errorf("the Redis for messages belongs to cluster %s, not to %s", other.ClusterID, installation.ClusterID)
	}
	installation.Format = min(installation.Format, other.Format)
	return installation, err
}

// checkProcesses names every live broker and worker that does not support the newest format.
func (u *upgrade) checkProcesses(ctx context.Context) (metadata.Brokers, error) {
	brokers, err := metadata.ReadBrokers(ctx, u.meta, u.cfg.Namespace, u.cfg.Broker.StaleAfter)
	if err != nil {
		return brokers, err
	}
	fields, err := u.messages.Do(ctx,
		u.messages.B().Hgetall().Key(leases.Key(u.cfg.Namespace)).Build()).AsStrMap()
	if err != nil {
		return brokers, fmt.Errorf("list workers: %w", err)
	}
	for _, n := range brokers.Live {
		if n.MaxFormat < metadata.NewestFormat {
			err = errors.Join(err, fmt.Errorf("broker %d at %s:%d does not support storage format %d: "+
				"update or stop it", n.ID, n.Host, n.Port, metadata.NewestFormat))
		}
	}
	for _, w := range leases.ParseWorkers(fields) {
		if left := w.UntilMs - brokers.NowMs; tooOld(w) && left > 0 {
			err = errors.Join(err, fmt.Errorf("worker %s does not support storage format %d: "+
				"update or stop it (if it has died, its lease ends in %d s)", w.Owner, metadata.NewestFormat,
				left/1000+1))
		}
	}
	return brokers, err
}

// tooOld reports whether a worker lacks the newest format. A broker's worker is judged by its broker's registration.
func tooOld(w leases.Worker) bool {
	if w.Buckets < 0 {
		return true
	}
	return leases.Standalone(w.Owner) && w.NewestFormat() < metadata.NewestFormat
}

// awaitBrokers waits until every live broker uses the newest format. Old brokers that are silent are superseded: if one
// woke up, it would be given partitions that it cannot open.
func (u *upgrade) awaitBrokers(ctx context.Context) error {
	for {
		brokers, err := u.checkProcesses(ctx)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(brokers.Live, func(n metadata.Node) bool { return n.Format < metadata.NewestFormat }) {
			time.Sleep(upgradePoll) // the next check fails once ctx has ended
			continue
		}
		for _, n := range brokers.Silent {
			if n.MaxFormat < metadata.NewestFormat {
				err = errors.Join(err, metadata.Supersede(ctx, u.meta, u.cfg.Namespace, n))
			}
		}
		return err
	}
}
