package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/recovery"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
)

// recoveryFileLag is the age at which a topic must be in the recovery file.
const recoveryFileLag = time.Minute

// recovery checks whether Redis has lost data, and whether it could be recovered.
func (d diagnosis) recovery(ctx context.Context, s *direct.Storage) []Finding {
	found, err := s.Metadata("").ReadState(ctx)
	if err != nil {
		return nil
	}
	check := Check{Area: "recovery"}
	const fix = "run 'korvet recover' with the brokers' settings; see 'korvet docs guides/recovering'"
	if err := s.Follower().Check(ctx); errors.Is(err, movestate.ErrWrongStore) {
		return []Finding{check.Fail(err.Error(), "see 'korvet docs guides/moving-tables'")}
	}
	if found.Recovering {
		return []Finding{check.Fail("a recovery is unfinished", fix)}
	}
	if found.Incomplete() {
		if evidence, _ := recovery.Evidence(ctx, s.EvidenceSource(), found.ClusterID); evidence != "" {
			return []Finding{check.Fail("Redis has lost data: the store holds "+d.detail(evidence),
				"bring its old data back if you can, and otherwise "+fix)}
		}
		return nil
	}
	if label := d.missingLabel(ctx, s); label != "" {
		return []Finding{check.Fail("the store lacks this cluster's data", recoveryfile.MissingLabelFix(label))}
	}
	findings := slices.Concat(d.strandedTables(ctx, s), d.rewound(ctx, s, found), unfinishedMove(ctx, s))
	return append(findings, d.recoveryFile(ctx, s, found))
}

// ignoredSnapshot says where an empty Redis may still have its data.
func (d diagnosis) ignoredSnapshot(ctx context.Context) []Finding {
	advice := backend.SnapshotAdvice(ctx, d.Config)
	if advice == "" {
		return nil
	}
	return []Finding{Check{Area: "recovery"}.Warn("Redis holds no installation", advice)}
}

// unfinishedMove warns of a copy that retention and erasures do not reach. Other checks report a failure of the store.
func unfinishedMove(ctx context.Context, s *direct.Storage) []Finding {
	move, _ := s.Place().Read(ctx, movestate.Leaving)
	if move == nil {
		return nil
	}

	check := Check{Area: "recovery"}
	return []Finding{check.Warn("a move of the tier to "+movestate.PathOf(move.To)+" is unfinished",
		"run 'korvet tables move' with --finish or --cancel")}
}

// missingLabel returns the location of the store's label if it is not there, and otherwise "". Other checks report a
// failure of Redis or the store.
func (d diagnosis) missingLabel(ctx context.Context, s *direct.Storage) string {
	label, _ := recoveryfile.Redis{Client: s.Redis, Namespace: d.Namespace}.LabelLocation(ctx)
	if !strings.HasPrefix(label, s.Settings.NamespaceFolder()) {
		return ""
	}

	if _, err := s.Store.Read(ctx, label); !errors.Is(err, objstore.ErrNotFound) {
		return ""
	}
	return label
}

func (d diagnosis) strandedTables(ctx context.Context, s *direct.Storage) (findings []Finding) {
	stranded, err := recovery.FindStranded(ctx, s.RecoverySource(), s.Metadata(""))
	if err != nil {
		check := Check{Area: "recovery"}
		return []Finding{check.Warn("cannot compare the tables with Redis: "+d.detail(err.Error()), storeFirst)}
	}
	for _, t := range stranded {
		if d.hides(t.Topic) {
			continue
		}

		message := "Redis has lost this topic, whose records are in " + t.Location
		fix := "stop the brokers and run 'korvet recover', or remove that folder to give the records up"
		if d.Redis.Peers.Enabled() { // its Redis stops with its brokers
			fix = "follow 'korvet docs guides/recovering#in-a-replicated-cluster', or remove that folder to give the records up"
		}
		if t.Conflict != recovery.NoConflict {
			fix = "follow 'korvet docs runbooks/restarted-log'"
		}
		switch t.Conflict {
		case recovery.LaterTopic:
			message = "the log was restarted at offset 0 after Redis lost its data; the earlier records are in " +
				t.Location
		case recovery.SameTopic:
			message = "Redis has forgotten a table of this topic, whose records are in " + t.Location
		case recovery.EarlierTopic:
			message = "Redis has returned to an earlier topic of this name; the later one's records are in " + t.Location
		}
		findings = append(findings, Check{Area: "recovery", Subject: t.Topic}.Fail(message, fix))
	}
	return findings
}

// rewindReportAge is how long the notes about a rewind of Redis are shown.
const rewindReportAge = 7 * 24 * time.Hour

// rewound reports a Redis that is older than the recovery file, and what the last catch-up left to the operator.
func (d diagnosis) rewound(ctx context.Context, s *direct.Storage, found *metadata.StoredState) (findings []Finding) {
	check := Check{Area: "recovery"}
	redis := recoveryfile.Redis{Client: s.Redis, Namespace: d.Namespace}
	report, err := redis.RewindReport(ctx)
	if err == nil && report.Generation == found.Generation && time.Since(report.Time) < rewindReportAge {
		prefix := "Redis went back in time at " + report.Time.Format(time.RFC3339) + ": "
		for _, note := range report.Notes {
			findings = append(findings, check.Warn(prefix+d.detail(note.Problem), d.detail(note.Fix)))
		}
	}
	if !d.Storage.Remote.RecoveryFile.Enabled {
		return findings
	}
	newest, err := s.RecoverySource().Archive().Newest(ctx, found.ClusterID)
	if err != nil || newest.State == nil || newest.Generation != found.Generation { // recoveryFile reports the error
		return findings
	}
	if progress, err := redis.Progress(ctx); err == nil && progress.Number < newest.Number {
		findings = append(findings, check.Fail("Redis is older than the recovery file "+newest.Location,
			"start a broker of this version, which restores what Redis has forgotten, or read its log if one runs"))
	}
	return findings
}

const storeFirst = "resolve the findings about the store first, or raise --timeout"

func (d diagnosis) recoveryFile(ctx context.Context, s *direct.Storage, found *metadata.StoredState) Finding {
	archive := s.RecoverySource().Archive()
	check := Check{Area: recoveryFileArea, Subject: archive.Location()}
	if !d.Storage.Remote.RecoveryFile.Enabled {
		return check.Warn("the recovery file is off: untiered topics, groups, settings and ACLs would be lost with Redis",
			"set korvet.storage.remote.recovery-file.enabled=true")
	}
	progress, err := recoveryfile.Redis{Client: s.Redis, Namespace: d.Namespace}.Progress(ctx)
	if progress.Failure != "" {
		return check.Fail("the recovery file cannot be written: "+d.detail(progress.Failure),
			"let the storage workers list, read, write and delete objects in this folder")
	}
	var newest recoveryfile.Found
	if err == nil {
		newest, err = archive.Newest(ctx, found.ClusterID)
	}
	switch missing := d.missingTopic(found, newest.State); {
	case err != nil:
		return check.Warn("cannot read the recovery file: "+err.Error(), storeFirst)
	case len(newest.Corrupt) > 0:
		return check.Warn(newest.Corrupt[0]+" is corrupt", "restart the storage workers, which then write a new recovery file")
	case missing != "":
		return check.Warn("topic "+missing+" is not in the recovery file", "run a storage worker of this version with this store")
	case newest.State == nil:
		return check.Pass("no recovery file has been written yet")
	case newest.HasUsers && len(newest.SealedUsers) == 0:
		return check.Warn("users are not in the recovery file", "set korvet.storage.remote.recovery-file.encryption-key")
	}
	return check.Pass(fmt.Sprintf("the recovery file was last written %v ago", time.Since(newest.Time).Round(time.Second)))
}

// missingTopic names a topic that should be in a recovery file and is not. state may be nil.
func (d diagnosis) missingTopic(found *metadata.StoredState, state *recoveryfile.State) string {
	saved := map[string]bool{}
	if state != nil {
		for _, t := range state.Topics {
			saved[t.ID.String()] = true
		}
	}
	var missing []string
	for name, t := range found.Topics {
		due := !t.Internal() && time.Since(time.UnixMilli(t.CreatedMs)) > recoveryFileLag
		if due && !saved[t.ID.String()] && !d.hides(name) {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		return ""
	}
	return slices.Min(missing)
}
