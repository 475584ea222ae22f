package recovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
)

// staleAfter is how much newer than a backup a copied record must be to prove that the backup had stopped. It is
// twice the longest korvet.storage.remote.recovery-file.interval.
const staleAfter = 10 * time.Minute

// Backup describes the backup that a plan uses.
type Backup struct {
	Location    string    `json:"location"`
	Time        time.Time `json:"time"`
	OffsetsTime time.Time `json:"offsets_time"`
	AgeSeconds  int64     `json:"age_seconds"`
	// Outdated is set if the cluster's state is known to have changed after it.
	Outdated bool `json:"outdated"`
}

// Hash is the dynamic settings, the ACLs, the quotas, the views, the users or the schemas of a backup.
type Hash struct {
	Name    string `json:"name"`
	Entries int    `json:"entries"`
	Action  string `json:"action"`
	fields  []recoveryfile.Field
}

// readBackup finds the backup of the plan's cluster, or of the cluster that wrote last if Redis names none.
func (p *Plan) readBackup(ctx context.Context, s Source) (err error) {
	var found recoveryfile.Found
	switch archive := s.Archive(); {
	case s.Backup != "":
		found.Location = s.Backup
		found.State, err = archive.Read(ctx, s.Backup)
	case !s.IgnoreBackups:
		found, err = archive.Newest(ctx, p.Cluster)
	}
	if err != nil {
		return err
	}
	for _, location := range found.Corrupt {
		p.notRestored("the recovery file %s, which is corrupt", location)
	}
	if found.State == nil {
		p.notRestored("untiered topics, consumer groups, dynamic settings, ACLs, quotas, views and users that Redis lacks: " +
			"there is no recovery file")
		return nil
	}
	if p.Cluster != "" && p.Cluster != found.ClusterID {
		return fmt.Errorf("%s is a recovery file of cluster %s, but Redis belongs to %s",
			found.Location, found.ClusterID, p.Cluster)
	}
	p.state, p.Cluster = found.State, found.ClusterID
	p.Backup = &Backup{
		Location: found.Location, Time: found.Time, OffsetsTime: found.OffsetsTime,
		AgeSeconds: int64(max(0, time.Since(found.Time).Seconds())), Outdated: len(found.Corrupt) > 0,
	}
	return nil
}

// checkBackupAge marks the backup as outdated if records were appended long after it.
func (p *Plan) checkBackupAge() {
	if p.Backup == nil {
		return
	}
	limit := uint64(p.Backup.Time.Add(staleAfter).UnixMilli())
	for i := range p.Topics {
		if slices.ContainsFunc(p.Topics[i].Logs, func(l Log) bool { return l.lastMs > limit }) {
			p.Backup.Outdated = true
		}
	}
}

// planHashes restores the hashes that Redis lacks. A hash that survived is newer than the backup, so it is extended
// only if the operator chose the backup. Users are the exception, since the first may be created before the recovery.
func (p *Plan) planHashes(ctx context.Context, s Source, redis recoveryfile.Redis) error {
	if p.state == nil {
		return nil
	}
	hashes := map[string][]recoveryfile.Field{}
	for name, fields := range p.state.Hashes {
		if slices.Contains([]string{recoveryfile.Configs, recoveryfile.ACLs, recoveryfile.Quotas, recoveryfile.Views}, name) {
			hashes[name] = fields
		} else if name != recoveryfile.Schemas { // see planSchemas
			p.notRestored("the recovery file's %s, which only a newer version of korvet can restore", name)
		}
	}
	const setting = "korvet.storage.remote.recovery-file.encryption-key"
	switch users, err := p.state.OpenUsers(s.Key); {
	case errors.Is(err, recoveryfile.ErrWrongKey):
		p.notRestored("users: %s is missing or wrong. Correct it, and repeat with --recovery-file %s",
			setting, p.Backup.Location)
	case err != nil:
		return err
	case len(users) > 0:
		hashes[recoveryfile.Users] = users
	case p.state.HasUsers:
		p.notRestored("users that Redis lacks: the recovery file has them only with %s. Add them with korvet users create --acls keep",
			setting)
	}
	for _, name := range slices.Sorted(maps.Keys(hashes)) {
		revision, err := redis.Revision(ctx, name)
		if err != nil {
			return err
		}
		h := Hash{Name: name, Entries: len(hashes[name]), Action: Keep, fields: hashes[name]}
		if name == recoveryfile.Users || name == recoveryfile.Views {
			h.Entries-- // the key of HTTP tokens, or the field that makes updates of views conflict
		}
		usersLost := name == recoveryfile.Users && p.metadataLost
		if revision == "" || s.Backup != "" || usersLost {
			h.Action = Restore
		}
		p.Hashes = append(p.Hashes, h)
	}
	return nil
}

func (p *Plan) notRestored(format string, args ...any) {
	p.NotRestored = append(p.NotRestored, fmt.Sprintf(format, args...))
}
