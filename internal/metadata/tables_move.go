package metadata

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/redis/rueidis"
)

//go:embed scripts/table_move.lua
var tableMoveLua string

// moveField is the field of korvet:meta with the last TierMove, as JSON.
const moveField = "store_move"

// TierMove is a finished move of the remote tier to another store.
type TierMove struct {
	Number int `json:"number"` // counts from 1
	// From and To are the namespace's folders, with trailing slashes.
	From string `json:"from"`
	To   string `json:"to"`
}

// LastMove returns the last move that Redis knows of, or the zero value.
func (r *Restorer) LastMove(ctx context.Context) (TierMove, error) {
	key := metaKey(r.Namespace)
	value, err := r.Redis.Do(ctx, r.Redis.B().Hget().Key(key).Field(moveField).Build()).ToString()
	if rueidis.IsRedisNil(err) {
		return TierMove{}, nil
	}
	if err != nil {
		return TierMove{}, fmt.Errorf("read %s: %w: %w", key, ErrUnavailable, err)
	}

	var move TierMove
	if err := json.Unmarshal([]byte(value), &move); err != nil {
		return TierMove{}, fmt.Errorf("decode %s in %s: %w", moveField, key, err)
	}
	return move, nil
}

// ForgetStore removes the last move and the tables from a copy of an installation's Redis that gets no store. No topic
// may be tiered.
func (r *Restorer) ForgetStore(ctx context.Context) error {
	b := r.Redis.B
	replies := r.Redis.DoMulti(ctx,
		b().Hdel().Key(metaKey(r.Namespace)).Field(moveField).Build(),
		b().Del().Key(r.keys().tables()).Build())
	if err := errors.Join(replies[0].Error(), replies[1].Error()); err != nil {
		return fmt.Errorf("forget the store: %w: %w", ErrUnavailable, err)
	}
	return nil
}

// storedTable is a table's entry, whether it is in use or dropped.
type storedTable struct {
	Table
	field, encoded string
}

func (t *Table) parentFolder() string { return strings.TrimSuffix(t.Location, t.folder()) }

func (r *Restorer) storedTables(ctx context.Context) (tables []storedTable, _ error) {
	entries, err := r.Redis.Do(ctx, r.Redis.B().Hgetall().Key(r.keys().tables()).Build()).AsStrMap()
	if err != nil {
		return nil, fmt.Errorf("read tables: %w: %w", ErrUnavailable, err)
	}

	for field, encoded := range entries {
		if t, err := decodeTable(encoded); err == nil { // the other fields hold names and the revision
			tables = append(tables, storedTable{t, field, encoded})
		}
	}
	return tables, nil
}

// TableFolders returns the distinct folders in which the tables in use lie, with trailing slashes.
func (r *Restorer) TableFolders(ctx context.Context) (folders []string, _ error) {
	tables, err := r.storedTables(ctx)
	for _, t := range tables {
		if t.DroppedMs == 0 && !slices.Contains(folders, t.parentFolder()) {
			folders = append(folders, t.parentFolder())
		}
	}
	return folders, err
}

// RecordMove gives the tables in former folders their new locations. It also works if Redis is full, and leaves an
// empty Redis empty.
func (r *Restorer) RecordMove(ctx context.Context, move TierMove, former []string) error {
	for found := true; found; { // again, in case another process has changed an entry
		var err error
		found, err = r.moveTables(ctx, move.To, former)
		if err != nil {
			return err
		}
	}

	recorded, err := r.LastMove(ctx)
	if err != nil || recorded.Number >= move.Number {
		return err
	}
	installation, err := ReadInstallation(ctx, r.Redis, r.Namespace)
	if err != nil || installation.Generation == "" {
		return err
	}

	value, _ := json.Marshal(move) // plain data cannot fail to encode
	return setInstallationMarker(ctx, r.Redis, metaKey(r.Namespace), installation.Generation, moveField, string(value))
}

// moveTables reports whether it found any table in a former folder.
func (r *Restorer) moveTables(ctx context.Context, to string, former []string) (found bool, _ error) {
	tables, err := r.storedTables(ctx)
	if err != nil {
		return false, err
	}

	args := []string{uuid.NewString()}
	var hints rueidis.Commands
	for _, t := range tables {
		if t.parentFolder() == to || !slices.Contains(former, t.parentFolder()) {
			continue
		}
		hints = append(hints, r.Redis.B().Del().Key(r.keys().tableHint(t.Location)).Build())
		t.Location = to + t.folder()
		moved, _ := json.Marshal(t.Table) // plain data cannot fail to encode
		args = append(args, t.field, t.encoded, string(moved))
	}
	if len(hints) == 0 {
		return false, nil
	}

	r.Redis.DoMulti(ctx, hints...) // A hint that stays behind does no harm.
	if err := rueidis.NewLuaScript(tableMoveLua).Exec(ctx, r.Redis, []string{r.keys().tables()}, args).Error(); err != nil {
		return false, fmt.Errorf("update the tables' locations: %w: %w", ErrUnavailable, err)
	}
	return true, nil
}
