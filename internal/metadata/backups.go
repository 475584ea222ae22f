package metadata

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

//go:embed scripts/backup_save.lua
var backupSaveLua string

// BackupLease is how long a run of korvet backup keeps its target and its hold without a renewal.
const BackupLease = 15 * time.Second

// BackupTarget is what Redis knows of a place that holds backups. See docs/adr/backups.md.
type BackupTarget struct {
	ID       string    `json:"-"`
	Location string    `json:"location"`
	Host     string    `json:"host"`              // on which the last run began
	Began    time.Time `json:"began"`             // of the last run
	Newest   time.Time `json:"newest,omitzero"`   // the time of the newest whole backup
	Failure  string    `json:"failure,omitempty"` // of the last run
	// Generation is the installation's during the last run. A later one needs --take-over. Releases up to 0.7.0 omit it.
	Generation string `json:"generation,omitempty"`

	// Snapshot is the latest time that a run has given its backup. Unlike Newest, it is stored before the manifest.
	Snapshot time.Time `json:"snapshot,omitzero"`
	// Mark is a random text that the run looks for in its snapshot. While it is set and the run lasts, no file is deleted.
	Mark string `json:"mark,omitempty"`

	Run      string `json:"-"`
	LeaseEnd int64  `json:"-"` // in ms on Redis's clock
	Running  bool   `json:"-"`
}

// String names the place. A directory needs its machine.
func (t BackupTarget) String() string {
	if dir, isDirectory := strings.CutPrefix(t.Location, "file://"); isDirectory {
		return dir + " on " + t.Host
	}
	return t.Location
}

// Failed reports whether the last run has ended without a backup.
func (t BackupTarget) Failed() bool { return !t.Running && t.Newest.Before(t.Began) }

// NewestBackup returns the time of the newest backup in any target, or zero.
func NewestBackup(targets []BackupTarget) (newest time.Time) {
	for _, t := range targets {
		if t.Newest.After(newest) {
			newest = t.Newest
		}
	}
	return newest
}

// backupNews is how long a target that is no longer used is reported, if there is a later one.
const backupNews = 8 * 24 * time.Hour

// TargetsInUse selects the targets that are worth reporting from a result of BackupTargets.
func TargetsInUse(targets []BackupTarget, now time.Time) (used []BackupTarget) {
	for i, t := range targets {
		if i == 0 || t.Running || now.Sub(t.Began) < backupNews {
			used = append(used, t)
		}
	}
	return used
}

func decodeBackupTarget(id, value string) (t BackupTarget) {
	end, rest, _ := strings.Cut(value, " ")
	run, record, _ := strings.Cut(rest, " ")
	_ = json.Unmarshal([]byte(record), &t) // The next run replaces a damaged record.

	t.ID = id
	t.Run = run
	t.LeaseEnd, _ = strconv.ParseInt(end, 10, 64)
	return t
}

// BackupTargets lists the targets, the one that was used last first.
func (r *Restorer) BackupTargets(ctx context.Context) (targets []BackupTarget, _ error) {
	key := r.keys().backups()
	values, err := r.Redis.Do(ctx, r.Redis.B().Hgetall().Key(key).Build()).AsStrMap()
	if err == nil && len(values) == 0 {
		return nil, nil
	}
	clock, errClock := r.Redis.Do(ctx, redisconn.Time(r.Redis, key)).AsIntSlice()
	if err != nil || len(clock) != 2 {
		return nil, fmt.Errorf("read %s: %w", key, errors.Join(ErrUnavailable, err, errClock))
	}

	nowMs := clock[0]*1000 + clock[1]/1000
	for id, value := range values {
		t := decodeBackupTarget(id, value)
		t.Running = t.LeaseEnd > nowMs && t.LeaseEnd <= nowMs+BackupLease.Milliseconds()
		targets = append(targets, t)
	}
	slices.SortFunc(targets, func(a, b BackupTarget) int { return b.Began.Compare(a.Began) })
	return targets, nil
}

// SaveBackupTarget stores a record, and renews or ends its lease according to Running. If another run has the lease,
// it returns that run's record instead. It also works if Redis is full.
func (r *Restorer) SaveBackupTarget(ctx context.Context, t BackupTarget) (other *BackupTarget, _ error) {
	longest := strconv.FormatInt(BackupLease.Milliseconds(), 10)
	lease := "0"
	if t.Running {
		lease = longest
	}
	record, _ := json.Marshal(t) // plain data cannot fail to encode

	key := r.keys().backups()
	args := []string{t.ID, t.Run, lease, string(record), longest}
	value, err := rueidis.NewLuaScript(backupSaveLua).Exec(ctx, r.Redis, []string{key}, args).ToString()
	if err != nil {
		return nil, fmt.Errorf("write %s: %w: %w", key, ErrUnavailable, err)
	}
	if value == "" {
		return nil, nil
	}
	return new(decodeBackupTarget(t.ID, value)), nil
}

// ForgetBackupTarget removes a record.
func (r *Restorer) ForgetBackupTarget(ctx context.Context, id string) error {
	return r.Redis.Do(ctx, r.Redis.B().Hdel().Key(r.keys().backups()).Field(id).Build()).Error()
}

// Detach makes a copy of an installation's Redis one of its own. It begins a new generation, and removes the original's
// brokers, to which clients would be sent, its number of replicas, for which writes would wait, and its last lossy
// election, which would hide those of a new cluster.
func (r *Restorer) Detach(ctx context.Context) error {
	remove := r.Redis.B().Del().Key(r.keys().nodes(), redisconn.ReplicaCountKey(r.Namespace), r.keys().lossEpoch()).Build()
	if err := r.Redis.Do(ctx, remove).Error(); err != nil {
		return fmt.Errorf("remove the original's brokers: %w", err)
	}

	_, err := setGeneration(ctx, r.Redis, r.Namespace, "restore")
	return err
}

// FileHold tells those who delete files from the store whether a running backup may need them.
type FileHold func(context.Context) bool

// Active is false for a nil hold.
func (h FileHold) Active(ctx context.Context) bool { return h != nil && h(ctx) }

// Held is the FileHold on the tables' files and on L0 objects. If Redis does not answer, the files stay.
func (reg *TableRegistry) Held(ctx context.Context) bool {
	redis := Restorer{Redis: reg.conn.redis, Namespace: string(reg.conn.keys)}
	if redis.Sharded() { // A Cluster cannot be backed up, and one shard's outage must not stop the deletions.
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, reg.conn.timeout)
	defer cancel()
	targets, err := redis.BackupTargets(ctx)
	return err != nil || slices.ContainsFunc(targets, func(t BackupTarget) bool { return t.Running && t.Mark != "" })
}
