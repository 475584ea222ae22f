package direct

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/operations/tablerepair"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// RepairOptions are the options of RepairTables.
type RepairOptions struct {
	Version            string
	Names              []string // of topics or tables; none means all
	DryRun, AcceptLoss bool
	Out                io.Writer // as in datadir.Options
}

// RepairTables checks tables, and unless it is a dry run repairs them. A table's failure is in its report.
func RepairTables(ctx context.Context, c *config.Config, o RepairOptions) ([]*tablerepair.Report, error) {
	s, closeAll, err := openWithChild(ctx, c, o.DryRun, o.Out)
	if err != nil {
		return nil, err
	}
	defer closeAll()

	found, err := s.Metadata(o.Version).ReadState(ctx)
	if err != nil {
		return nil, err
	}
	if found.Incomplete() || found.Recovering {
		return nil, errors.New("this Redis holds no complete installation: check the settings, or run 'korvet recover' first")
	}

	cluster := s.TableRepair(o.Version)
	reports, err := cluster.Check(ctx, o.Names...)
	if err != nil || o.DryRun {
		return reports, err
	}
	for _, r := range reports {
		if r.Damaged() {
			s.repair(ctx, cluster, r, o.AcceptLoss)
		}
	}
	return reports, nil
}

func (s *Storage) repair(ctx context.Context, cluster *tablerepair.Cluster, r *tablerepair.Report, acceptLoss bool) {
	cluster.Repair(ctx, r, acceptLoss)

	change := Change("repair", "table", r.Topic).With("accept_data_loss", strconv.FormatBool(acceptLoss))
	switch {
	case r.Error != "":
		Audit(ctx, s.cfg, change, errors.New(r.Error))
	case r.Repaired:
		Audit(ctx, s.cfg, change, nil)
	}
}

// TableRepair describes the installation to package tablerepair. version is that of this program.
func (s *Storage) TableRepair(version string) *tablerepair.Cluster {
	tier := &s.cfg.Storage.Remote
	return &tablerepair.Cluster{
		Settings: s.Settings, Store: s.Store, Messages: s.Messages, Targets: s.repairTargets, CheckStore: s.checkLabel,
		Hint: s.Metadata(version).Hint(s.cfg.Redis.Timeout),
		Options: datafile.Options{
			PageBytes: datafile.DefaultPageBytes, RowGroupBytes: int(tier.RowGroupSize), KeyBloom: tier.BloomFilter, CreatedBy: version,
		},
	}
}

func (s *Storage) repairTargets(ctx context.Context) (targets []tablerepair.Target, _ error) {
	stored, err := s.Metadata("").ReadState(ctx)
	if err != nil || len(stored.Tables) == 0 {
		return nil, err
	}
	topics, err := backend.ResolvedTopics(ctx, s.cfg, s.Redis)
	if err != nil {
		return nil, err
	}

	byID := map[uuid.UUID]*metadata.Topic{}
	for _, t := range topics {
		byID[t.ID] = t
	}
	schemas := s.Schemas()
	for _, entry := range stored.Tables {
		topic := byID[entry.TopicID]
		if topic == nil || !topic.Config.RemoteStorage || stored.Deleting[topic.ID] {
			continue
		}
		// The label says nothing about another path, where a missing table may only be unmounted.
		if !strings.HasPrefix(entry.Location, s.Settings.NamespaceFolder()) {
			return nil, fmt.Errorf("the table %s is outside %s: give the brokers' value of %s",
				entry.Location, s.Settings.NamespaceFolder(), backend.RemotePathSetting)
		}

		table := s.openEntry(entry, chain.NoHint{}) // a check must not write Redis's hint
		table.Schemas = schemas
		targets = append(targets, tablerepair.Target{Topic: topic, Entry: entry, Table: table})
	}
	return targets, nil
}

// ErrNoLabel means that the store may be an empty one in the place of the cluster's. See recoveryfile.Label.
var ErrNoLabel = errors.New("the store lacks this cluster's data")

// checkLabel returns ErrNoLabel for a store that brokers would treat as down. It writes no label.
func (s *Storage) checkLabel(ctx context.Context) error {
	stored, err := s.Metadata("").ReadState(ctx)
	if err != nil || len(stored.Tables) == 0 {
		return err
	}
	recorded, err := recoveryfile.Redis{Client: s.Redis, Namespace: s.cfg.Namespace}.LabelLocation(ctx)
	if err != nil {
		return err
	}

	label := s.Settings.NamespaceFolder() + recoveryfile.LabelFolder + "/" + stored.ClusterID
	if _, err := s.Store.Read(ctx, label); !errors.Is(err, objstore.ErrNotFound) {
		return err
	}
	if recorded != label { // earlier releases wrote no label
		folders, err := remote.TableFolders(ctx, s.Settings, s.Store)
		copied := slices.ContainsFunc(stored.Tables, func(t metadata.Table) bool { return t.MayHave(0) })
		if err != nil || len(folders) > 0 || !copied {
			return err
		}
	}
	return fmt.Errorf("%w: %s", ErrNoLabel, recoveryfile.MissingLabelFix(label))
}
