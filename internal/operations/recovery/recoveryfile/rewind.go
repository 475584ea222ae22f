package recoveryfile

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

//go:embed scripts/replace_hash.lua
var replaceHashLua string

// rewindField is the field of korvet:meta that holds a RewindReport.
const rewindField = "rewind"

// ErrHashChanged means that a hash was written to after it was read.
var ErrHashChanged = errors.New("it was changed concurrently")

// Listing is what an archive holds, as far as the names of its objects tell.
type Listing struct {
	// Number is that of the cluster's newest backup, or 0.
	Number int64
	// Shared is set if another cluster has backups in the same folder.
	Shared bool
	Drops  Drops
}

// Survey lists the archive for a cluster. It reads no backup.
func (a *Archive) Survey(ctx context.Context, clusterID string) (Listing, error) {
	listing := Listing{Drops: Drops{}}
	all, err := a.listWith(ctx, "", func(o objstore.Object) {
		if name, isDrop := strings.CutPrefix(o.Location, a.dropPrefix(clusterID)); isDrop {
			listing.Drops[name] = o.Modified
		}
	})

	for _, v := range all {
		if v.clusterID == clusterID {
			listing.Number = max(listing.Number, v.number)
		} else {
			listing.Shared = true
		}
	}
	return listing, err
}

// Save copies a backup to a name that later ones do not displace, and returns that location.
func (a *Archive) Save(ctx context.Context, s *State) (string, error) {
	saved := version{clusterID: s.ClusterID, number: s.Number, saved: true}
	_, err := a.write(ctx, s, saved)
	return a.locationOf(saved), err
}

// ReplaceHash turns a hash that ReadHash returned into a backup's copy of it. It returns ErrHashChanged if the hash's
// revision has changed since it was read.
func (r Redis) ReplaceHash(
	ctx context.Context, hash string, have []Field, revision string, saved []Field, savedRevision string,
) error {
	stored := make(map[Text]Text, len(have))
	for _, f := range have {
		stored[f[0]] = f[1]
	}
	var changes []Field
	for _, f := range saved {
		if stored[f[0]] != f[1] {
			changes = append(changes, f)
		}
		delete(stored, f[0])
	}

	// An empty value deletes a field. Keeping the fields that the backup lacks would bring revoked access back.
	for name := range stored {
		changes = append(changes, Field{name, ""})
	}

	// The revision is written last. Brokers reload the hash when it changes, and so get the whole replacement at once.
	// An interrupted replacement leaves the old revision, so the next attempt repeats it.
	changes = append(changes, Field{revisionField, Text(savedRevision)})

	// Each page is written only while the hash has the old revision, so that it cannot overwrite a concurrent change.
	key := r.key(hash)
	script := rueidis.NewLuaScript(replaceHashLua)
	for page := range slices.Chunk(changes, fieldsAtOnce) {
		args := []string{revision}
		for _, f := range page {
			args = append(args, string(f[0]), string(f[1]))
		}
		done, err := script.Exec(ctx, r.Client, []string{key}, args).AsBool()
		if err == nil && !done {
			err = ErrHashChanged
		}
		if err != nil {
			return fmt.Errorf("restore %s: %w", key, err)
		}
	}
	return nil
}

// CaughtUp records that Redis has been given the content of the backup with the number restored. last is the number
// that Redis had before; if another process has changed it, CaughtUp does nothing. One number is skipped, so that the
// backup writer notices the change and reads the state again.
func (r Redis) CaughtUp(ctx context.Context, generation string, last, restored int64) error {
	_, err := r.reserve(ctx, generation, last, restored+1)
	return err
}

// RewindReport lists what an operator should check after Redis was found to be older than the store.
type RewindReport struct {
	Generation string    `json:"generation"` // a later recovery settles the report
	Time       time.Time `json:"time"`
	Notes      []Note    `json:"notes"`
}

// Note is a problem and its remedy.
type Note struct {
	Problem string `json:"problem"`
	Fix     string `json:"fix"`
}

// SetRewindReport replaces the stored report.
func (r Redis) SetRewindReport(ctx context.Context, report RewindReport) error {
	text, err := json.Marshal(report)
	if err != nil {
		return fmt.Errorf("encode the report of a rewind: %w", err)
	}
	_, err = r.setProgress(ctx, report.Generation, rewindField, "*", string(text))
	return err
}

// RewindReport returns the last report, which is zero if there is none.
func (r Redis) RewindReport(ctx context.Context) (report RewindReport, err error) {
	key := redisconn.InstallationKey(r.Namespace)
	text, err := r.Client.Do(ctx, r.Client.B().Hget().Key(key).Field(rewindField).Build()).AsBytes()
	if rueidis.IsRedisNil(err) {
		return report, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &report)
	}
	if err != nil {
		return RewindReport{}, fmt.Errorf("read %s: %w", key, err)
	}
	return report, nil
}
