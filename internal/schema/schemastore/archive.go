package schemastore

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/schema"
)

const (
	// folder lies beside a namespace's tables. It has <id>.json for each schema, and blocks/<n> for each block of ids.
	folder       = "_schemas/"
	blocksFolder = "blocks/"
	schemaSuffix = ".json"

	requestsAtOnce = 8
)

// Archive is the schemas and the reserved ids in the object store. Nothing in it is ever deleted. It is safe for
// concurrent use.
type Archive struct {
	store objstore.Store
	root  string

	mu     sync.Mutex
	stored map[int32]bool // nil until the folder was listed
}

// NewArchive returns the archive below a namespace's folder, which ends in a slash. It sends no request.
func NewArchive(store objstore.Store, namespaceFolder string) *Archive {
	return &Archive{store: store, root: namespaceFolder + folder}
}

// archived is the object of one schema.
type archived struct {
	Entry
	Text     string    `json:"schema"`
	Versions []Version `json:"versions"` // when the object was written
}

var errCorrupt = errors.New("corrupt schema object")

func (a *Archive) location(id int32) string { return a.root + strconv.Itoa(int(id)) + schemaSuffix }

// numbers lists the objects of a folder that are named by a number and a suffix.
func (a *Archive) numbers(ctx context.Context, folder, suffix string) (found []int64, err error) {
	err = a.store.List(ctx, folder, func(o objstore.Object) error {
		name, ok := strings.CutSuffix(strings.TrimPrefix(o.Location, folder), suffix)
		if n, err := strconv.ParseInt(name, 10, 32); ok && err == nil {
			found = append(found, n)
		}
		return nil
	})
	if err != nil {
		return nil, unavailable("list schemas in the object store", err)
	}
	return found, nil
}

// reserveBlock claims a block of ids that is at least from and above all that were claimed before.
func (a *Archive) reserveBlock(ctx context.Context, from int64) (int64, error) {
	claimed, err := a.numbers(ctx, a.root+blocksFolder, "")
	if err != nil {
		return 0, err
	}
	for _, block := range claimed {
		from = max(from, block+1)
	}
	for ; ; from++ {
		if won, err := a.claimBlock(ctx, from); won || err != nil {
			return from, err
		}
	}
}

func (a *Archive) claimBlock(ctx context.Context, block int64) (won bool, err error) {
	claim := []byte("reserved by " + rand.Text() + "\n") // a store may take equal claims for one writer's
	err = a.store.PutIfAbsent(ctx, a.root+blocksFolder+strconv.FormatInt(block, 10), claim)
	if err != nil && !errors.Is(err, objstore.ErrExists) {
		return false, unavailable("reserve schema ids in the object store", err)
	}
	return err == nil, nil
}

// read returns nil if the archive has no such schema.
func (a *Archive) read(ctx context.Context, id int32) (*archived, error) {
	data, err := a.store.Read(ctx, a.location(id))
	if errors.Is(err, objstore.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, unavailable("read schema from the object store", err)
	}
	object := new(archived)
	if json.Unmarshal(data, object) != nil || object.ID != id || object.TextSum != TextSum(object.Text) ||
		len(object.Targets) != len(object.References) {
		return nil, fmt.Errorf("%w: %s", errCorrupt, a.location(id))
	}
	return object, nil
}

// missing returns the entries that the archive lacks. Only the first call sends a request.
func (a *Archive) missing(ctx context.Context, entries map[int32]*Entry) (missing []*Entry, err error) {
	a.mu.Lock()
	listed := a.stored != nil
	a.mu.Unlock()
	var ids []int64
	if !listed {
		ids, err = a.numbers(ctx, a.root, schemaSuffix)
		if err != nil {
			return nil, err
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stored == nil {
		a.stored = map[int32]bool{}
	}
	for _, id := range ids {
		a.stored[int32(id)] = true
	}
	for id, e := range entries {
		if !a.stored[id] {
			missing = append(missing, e)
		}
	}
	return missing, nil
}

func (a *Archive) write(ctx context.Context, object archived) error {
	data, _ := json.Marshal(object) // this type always encodes
	if err := a.store.Put(ctx, a.location(object.ID), bytes.NewReader(data)); err != nil {
		return unavailable("copy schema to the object store", err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stored[object.ID] = true
	return nil
}

// EnsureArchived returns once the object store has the schemas with these ids and all that they reference, so that
// korvet recover can restore them. A table commit that depends on schemas must wait for it. Ids that the registry does
// not have are ignored. Schemas that this process knows to be there cost no request.
func (s *Store) EnsureArchived(ctx context.Context, ids []schema.ID) error {
	state := s.Cached()
	for _, id := range ids {
		if state == nil || state.Entry(id) == nil {
			var err error
			state, err = s.Current(ctx)
			if err != nil {
				return err
			}
			break
		}
	}
	needed := map[int32]*Entry{}
	var add func(*Entry)
	add = func(e *Entry) {
		if e != nil && needed[e.ID] == nil {
			needed[e.ID] = e
			add(state.entries[e.TwinOf])
			for _, target := range e.Targets {
				add(state.entries[target])
			}
		}
	}
	for _, id := range ids {
		add(state.Entry(id))
	}
	return s.archive(ctx, state, needed)
}

// ArchiveAll is EnsureArchived for every schema that the registry has.
func (s *Store) ArchiveAll(ctx context.Context) error {
	state, err := s.Current(ctx)
	if err != nil {
		return err
	}
	return s.archive(ctx, state, state.entries)
}

// confirm waits until Redis's replicas have some entries. A schema that only the archive has would be restored.
func (s *Store) confirm(ctx context.Context, entries []*Entry) error {
	var current *State
	err := redisconn.Durably(ctx, s.redis, s.opt.Namespace+":"+IndexHash, func() (err error) {
		current, err = s.Current(ctx)
		return err
	})
	if err != nil {
		return unavailable("confirm schemas", err)
	}

	for _, e := range entries {
		if kept := current.entries[e.ID]; kept == nil || kept.Fingerprint != e.Fingerprint {
			return unavailable("confirm schemas", fmt.Errorf("redis has lost schema %d", e.ID))
		}
	}
	return nil
}

func (s *Store) archive(ctx context.Context, state *State, entries map[int32]*Entry) error {
	a := s.opt.Archive
	if a == nil || len(entries) == 0 {
		return nil
	}
	missing, err := a.missing(ctx, entries)
	if err != nil || len(missing) == 0 {
		return err
	}
	if err := s.confirm(ctx, missing); err != nil {
		return err
	}

	writes, ctx := errgroup.WithContext(ctx)
	writes.SetLimit(requestsAtOnce)
	for _, e := range missing {
		writes.Go(func() error {
			def, err := s.Definition(ctx, e)
			if errors.Is(err, schema.ErrNotFound) { // waiting would not bring it back
				return nil
			}
			if err != nil {
				return err
			}
			return a.write(ctx, archived{Entry: *e, Text: def.Text, Versions: state.uses[e.ID]})
		})
	}
	return writes.Wait()
}
