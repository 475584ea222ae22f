package direct

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/storageformat"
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
type upgrade struct{ storageformat.Installation }

// Upgrade raises the storage format in both Redis servers, unless a broker or worker is too old, and waits until all
// brokers use it. It may be repeated.
func Upgrade(ctx context.Context, c *config.Config, dryRun bool) (result Upgraded, err error) {
	u := upgrade{storageformat.Installation{Namespace: c.Namespace, Stale: c.Broker.StaleAfter}}
	u.Metadata, err = backend.Client(c.Redis)
	if err != nil {
		return result, err
	}
	defer u.Metadata.Close()
	u.Messages, err = backend.Client(c.Messages)
	if err != nil {
		return result, err
	}
	defer u.Messages.Close()
	installation, err := u.readInstallation(ctx)
	if err != nil {
		return result, err
	}
	result = Upgraded{From: installation.Format, To: metadata.NewestFormat, DryRun: dryRun}
	survey, err := u.checkProcesses(ctx)
	if err != nil || dryRun {
		return result, err
	}

	change := Change("upgrade", "feature", reportwire.FormatFeature).With("to", strconv.Itoa(result.To))
	defer func() { Audit(ctx, c, change, err) }()
	if err := u.Raise(ctx, installation.ClusterID, result.To, survey); err != nil {
		return result, err
	}
	if err := u.awaitBrokers(ctx); err != nil {
		return result, fmt.Errorf("the storage format is %d now, but: %w", result.To, err)
	}
	return result, nil
}

// readInstallation returns the cluster's id and the lower of the two servers' formats.
func (u *upgrade) readInstallation(ctx context.Context) (metadata.InstallationMarker, error) {
	installation, err := metadata.ReadInstallationMarker(ctx, u.Metadata, u.Namespace)
	if err != nil {
		return installation, err
	}
	other, err := metadata.ReadInstallationMarker(ctx, u.Messages, u.Namespace)
	if err == nil && other.ClusterID != installation.ClusterID {
		err = fmt.Errorf("the Redis for messages belongs to cluster %s, not to %s", other.ClusterID, installation.ClusterID)
	}
	installation.Format = min(installation.Format, other.Format)
	return installation, err
}

// checkProcesses names every live broker and worker that does not support the newest format.
func (u *upgrade) checkProcesses(ctx context.Context) (storageformat.Survey, error) {
	survey, err := u.Survey(ctx, metadata.NewestFormat)
	for _, p := range survey.TooOld {
		err = errors.Join(err, fmt.Errorf("%s does not support storage format %d: update or stop it "+
			"(if it has died, repeat the command in %d s)", p.Name, metadata.NewestFormat, p.Left/time.Second+1))
	}
	return survey, err
}

// awaitBrokers waits until every live broker uses the newest format.
func (u *upgrade) awaitBrokers(ctx context.Context) error {
	for {
		survey, err := u.checkProcesses(ctx)
		if err != nil || !survey.Lagging {
			return err
		}
		time.Sleep(upgradePoll) // the next check fails once ctx has ended
	}
}
