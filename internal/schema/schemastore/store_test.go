package schemastore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/redis/replicatest"
	"github.com/korvet-io/korvet/internal/schema"
)

const patience = time.Minute

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newArchive(t *testing.T) func() *Archive {
	folder := "file://" + t.TempDir() + "/"
	objects := must(objstore.Open(t.Context(), folder, objstore.S3{}))
	return func() *Archive { return NewArchive(objects, folder) }
}

func open(t *testing.T, redis *redistest.Server, archive *Archive) *Store {
	client := must(redisconn.NewClient(redisconn.Options{Network: "tcp", Address: redis.Addr(), DialTimeout: patience}, patience))
	t.Cleanup(client.Close)
	return New(client, Options{Namespace: "korvet", Timeout: patience, Archive: archive, Log: slog.New(slog.DiscardHandler)})
}

// add stores an Avro schema as version 1 of the subject name. It references the targets.
func add(t *testing.T, s *Store, name, fieldType string, targets ...int32) (int32, error) {
	def := schema.Definition{
		Format: schema.Avro, Text: fmt.Sprintf(`{"type":"record","name":%q,"fields":[{"name":"f","type":%q}]}`, name, fieldType),
	}
	for range targets {
		def.References = append(def.References, schema.Reference{Name: fieldType, Subject: fieldType, Version: 1})
	}
	for {
		state, err := s.Current(t.Context())
		if err != nil {
			return 0, err
		}
		id, err := s.NextID(t.Context(), state)
		if err != nil {
			return 0, err
		}
		change := Change{}
		change.PutEntry(Entry{
			ID: id, GUID: def.GUID(), Format: def.Format, References: def.References, Targets: targets,
			TextSum: TextSum(def.Text), Fingerprint: name,
		})
		change.PutVersion(Version{Subject: name, Number: 1, ID: id})
		if err := s.Commit(t.Context(), state, change, def.Text); !errors.Is(err, ErrConflict) {
			return id, err
		}
	}
}

func TestAnotherProcessFindsANewSchemaAndThenNeedsNoRedis(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t)
	a, b := open(t, redis, nil), open(t, redis, nil)
	if _, err := b.Schema(t.Context(), schema.ID{Number: 2}); !errors.Is(err, schema.ErrNotFound) {
		t.Fatalf("before: %v", err)
	}
	id := must(add(t, a, "Outer", "Inner", must(add(t, a, "Inner", "int"))))
	found := must(b.Schema(t.Context(), schema.ID{Number: id}))
	if id != 2 || found.Avro().Fields[0].Type.Name != "Inner" {
		t.Fatalf("id %d has %+v", id, found.Avro())
	}
	redis.Kill()
	if again, err := b.Schema(t.Context(), schema.ID{GUID: found.Definition().GUID()}); again != found {
		t.Errorf("cached: %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := b.Schema(ctx, schema.ID{Number: 3}); !errors.Is(err, metadata.ErrUnavailable) || errors.Is(err, schema.ErrNotFound) {
		t.Errorf("unknown id without Redis: %v", err)
	}
}

func TestConcurrentProcessesGetDistinctIDs(t *testing.T) {
	t.Parallel()
	redis, archive := redistest.Start(t), newArchive(t)
	var writers sync.WaitGroup
	for i := range 3 {
		s := open(t, redis, archive())
		writers.Go(func() {
			for j := range 10 {
				if _, err := add(t, s, fmt.Sprintf("S%d_%d", i, j), "int"); err != nil {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()
	if state := must(open(t, redis, nil).Current(t.Context())); len(state.entries) != 30 || len(state.uses) != 30 {
		t.Errorf("%d entries and %d ids in use", len(state.entries), len(state.uses))
	}
}

func TestIDsAreNotReusedWhenRedisLosesWrites(t *testing.T) {
	for _, withStore := range []bool{true, false} {
		for _, survivors := range []int{0, 1} {
			t.Run(fmt.Sprint(withStore, survivors), func(t *testing.T) {
				t.Parallel()
				redis, archive := redistest.Start(t, "--appendonly", "no"), func() *Archive { return nil }
				if withStore {
					archive = newArchive(t)
				}
				a, b := open(t, redis, archive()), open(t, redis, archive())
				var ids []int32
				for range survivors {
					ids = append(ids, must(add(t, a, "Kept", "int")))
				}
				redis.Do("SAVE")
				// The second loss includes the block that was reserved after the first.
				for _, s := range []*Store{a, b, b} {
					for _, name := range []string{"X", "Y"} {
						redistest.Eventually(t, "a registration", func() bool {
							id, err := add(t, s, name, "int")
							if err == nil {
								ids = append(ids, id)
							}
							return err == nil
						})
					}
					redis.Kill()
					redis.Restart()
				}
				if ids[0] != 1 || !slices.IsSorted(ids) || len(slices.Compact(slices.Clone(ids))) != len(ids) {
					t.Errorf("ids = %v", ids)
				}
			})
		}
	}
}

func TestAFullRedisRefusesOnlyNewSchemas(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t)
	s := open(t, redis, nil)
	id := must(add(t, s, "A", "int"))
	redis.Do("CONFIG", "SET", "maxmemory", "1")
	if _, err := add(t, s, "B", "int"); !errors.Is(err, metadata.ErrFull) {
		t.Errorf("new schema: %v", err)
	}
	change := Change{}
	change.PutVersion(Version{Subject: "A", Number: 1, ID: id, Deleted: true})
	if err := s.Commit(t.Context(), must(s.Current(t.Context())), change); err != nil {
		t.Errorf("delete: %v", err)
	}
	must(open(t, redis, nil).Schema(t.Context(), schema.ID{Number: id}))
}

func TestTheArchiveRestoresSchemasThatNoBackupHas(t *testing.T) {
	t.Parallel()
	redis, archive := redistest.Start(t), newArchive(t)()
	requests := storetest.NewCounting(archive.store)
	archive.store = requests
	s := open(t, redis, archive)
	inner := must(add(t, s, "Inner", "int"))
	index := redis.Do("HGETALL", "korvet:schemas")
	backup := must(index.AsStrMap())
	used := []schema.ID{{Number: must(add(t, s, "Outer", "Inner", inner))}, {Number: 99}}
	must(add(t, s, "Unused", "int"))
	if err := s.EnsureArchived(t.Context(), used); err != nil {
		t.Fatal(err)
	}
	requests.Take()
	if err := s.EnsureArchived(t.Context(), used); err != nil || len(requests.Take()) > 0 {
		t.Errorf("the second call sent requests, or failed: %v", err)
	}

	redis.Do("FLUSHALL")
	r := must(archive.PlanRestore(t.Context(), nil, backup))
	for key, fields := range map[string]map[string]string{"korvet:schemas": r.Index, s.textsKey: r.Texts} {
		for field, value := range fields {
			redis.Do("HSET", key, field, value)
		}
	}
	s = open(t, redis, archive)
	must(s.Schema(t.Context(), used[0]))
	if got := slices.Sorted(maps.Keys(s.Cached().subjects)); r.Schemas != 2 || !slices.Equal(got, []string{"Inner", "Outer"}) {
		t.Errorf("%d schemas in the subjects %v", r.Schemas, got)
	}
	if id := must(add(t, s, "New", "int")); id != blockSize {
		t.Errorf("the next id is %d", id)
	}
	if err := s.ReserveID(t.Context(), &Entry{ID: inner, Fingerprint: "other"}); !errors.Is(err, ErrIDTaken) {
		t.Errorf("import under an archived id: %v", err)
	}
}

// Without an object store, nothing but the clock outlives both Redis's data and the processes.
func TestIDsAreNotReusedWhenTheProcessRestartsToo(t *testing.T) {
	for name, imported := range map[string]int32{"empty snapshot": 0, "small ids": 7, "ids ahead of the clock": 2e9} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			redis := redistest.Start(t, "--appendonly", "no")
			start := func(isNew bool) *Store {
				s := open(t, redis, nil)
				if err := s.MarkServer(t.Context(), isNew); err != nil {
					t.Fatal(err)
				}
				return s
			}
			s := start(true)
			if imported > 0 {
				change := Change{}
				change.PutEntry(Entry{ID: imported})
				if err := s.Commit(t.Context(), must(s.Current(t.Context())), change); err != nil {
					t.Fatal(err)
				}
			}
			redis.Do("SAVE")
			var ids []int32
			for range 3 {
				ids = append(ids, must(add(t, s, "X", "int")), must(add(t, s, "Y", "int")))
				redis.Restart()
				s = start(false)
			}
			if ids[0] != imported+1 || !slices.IsSorted(ids) || len(slices.Compact(slices.Clone(ids))) != len(ids) {
				t.Errorf("ids = %v", ids)
			}
		})
	}
}

// uncompared is the Gate of a process whose object store has not answered.
type uncompared struct{}

func (uncompared) Holding() bool               { return false }
func (uncompared) Await(context.Context) error { return nil }
func (uncompared) Compared() bool              { return false }

func TestForgottenSchemasReturnFromTheArchive(t *testing.T) {
	t.Parallel()
	redis, archive := redistest.Start(t, "--appendonly", "no"), newArchive(t)
	s := open(t, redis, archive())
	inner := must(add(t, s, "Inner", "int"))
	redis.Do("SAVE")
	id := schema.ID{Number: must(add(t, s, "Outer", "Inner", inner))}
	must(s.Archived().Schema(t.Context(), id))
	redis.Restart()

	s = open(t, redis, archive())
	s.opt.Gate = uncompared{}
	if _, err := s.Archived().Schema(t.Context(), id); !errors.Is(err, metadata.ErrUnavailable) || errors.Is(err, schema.ErrNotFound) {
		t.Errorf("a table's read before the comparison: %v", err)
	}
	for _, want := range []int{1, 0} {
		if r := must(s.CatchUp(t.Context(), nil, "")); r.Schemas != want {
			t.Errorf("restored %d schemas, want %d", r.Schemas, want)
		}
	}
	must(s.Schema(t.Context(), id))
	if versions := s.Cached().Versions("Outer"); len(versions) != 1 || versions[0].ID != id.Number {
		t.Errorf("the subject has %v", versions)
	}
}

func TestASchemaThatTheReplicasLackIsNotArchived(t *testing.T) {
	redis, archive := redistest.Start(t), newArchive(t)()
	pair := replicatest.Start(t, redis)
	pair.Cut()
	id := must(add(t, open(t, redis, nil), "a", `"int"`))

	worker := open(t, redis, archive)
	worker.redis = pair.Client
	err := worker.ArchiveAll(t.Context())
	if stored := must(archive.read(t.Context(), id)); err == nil || stored != nil {
		t.Errorf("the archive has %v, %v", stored, err)
	}
}

// overwriting is a server that ignores If-None-Match.
type overwriting struct{ objstore.Store }

func (o overwriting) PutIfAbsent(ctx context.Context, location string, body []byte) error {
	return o.Put(ctx, location, bytes.NewReader(body))
}

func TestABlockOfIDsHasOneOwnerWithoutConditionalWrites(t *testing.T) {
	archive := newArchive(t)()
	archive.store = objstore.Exclusive(overwriting{archive.store}, slog.New(slog.DiscardHandler))

	first := must(archive.claimBlock(t.Context(), 1))
	second := must(archive.claimBlock(t.Context(), 1))
	if !first || second {
		t.Errorf("the first claim won: %t; the second: %t", first, second)
	}
}
