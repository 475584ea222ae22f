package tiered

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/erasecommand"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/test/harness"
)

var withDictionary = []string{"storage.layout=record", "storage.compression.type=zstd", "storage.compression.dictionary.enabled=true"}

func TestErasureLeavesNoByteOfDeletedRows(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for dictionaries and L0 objects")
	}
	t.Parallel()
	w := startForErasure(t, places["file"](t), append([]string{
		"--korvet.storage.shared.epoch=2s", "--korvet.storage.shared.collection-grace=2s",
		"--korvet.storage.shared.flush-interval=5ms", "--korvet.storage.shared.inline-bytes=0",
	}, quick...)...)
	compacted := []string{"cleanup.policy=compact", "min.compaction.lag.ms=3600000"}
	var running sync.WaitGroup
	for _, c := range []struct {
		topic   string
		configs []string
		delete  func(*erasing)
		before  []string // where the customer is, besides the table
	}{
		{"dict", withDictionary, (*erasing).deleteByPosition, []string{":zdicts:", ":zdict:{", ":zdict:dict", ".aof"}},
		{"record", []string{"storage.layout=record"}, (*erasing).deleteByRewriting, []string{"local:record:0", ".aof"}},
		{"batch", []string{"storage.layout=batch"}, (*erasing).deleteByRewriting, []string{"local:batch:0", ".aof"}},
		{"shared", []string{"storage.layout=shared"}, (*erasing).deleteByPosition, []string{".l0"}},
		{"cow", compacted, (*erasing).deleteByRewriting, []string{".aof"}},
		{"mor", compacted, (*erasing).deleteByPosition, []string{".aof"}},
	} {
		running.Go(func() { // not t.Parallel, whose limit would add up their waiting
			t.Run(c.topic, func(t *testing.T) {
				x := newErasing(t, w, c.topic, c.configs...)
				x.add(90, true)
				x.awaitCopied()
				if c.topic == "dict" {
					x.trainDictionary()
				}
				x.add(90, true)
				x.writeLiveFile()
				x.requireStored(append(c.before, "/live/")...)
				x.awaitCopied()
				c.delete(x)
				x.requireStored("/data/partition=0/", ".avro")
				if slices.Equal(c.configs, compacted) {
					x.requireStored("/_hidden/")
				}
				x.whileReading(func() {
					remaining := x.erase("--grace", "8s")
					for try := 0; try < 5 && slices.Equal(remaining, []string{erasecommand.PlaceL0}); try++ {
						remaining = x.erase("--grace", "8s")
					}
					x.requireRemaining(remaining)
				})
				x.requireGone()
				x.requireWorking()
			})
		})
	}
	running.Wait()
}

func (x *erasing) awaitStage(stage expunge.Stage) {
	x.await(string(stage), func() bool { return strings.Contains(x.property("korvet.erasure"), `"stage":"`+string(stage)) })
}

// rewindRedis restarts Redis with the files that a folder has kept.
func (x *erasing) rewindRedis(from string) {
	x.Redis.Kill()
	if err := errors.Join(os.RemoveAll(x.Redis.Dir()), os.CopyFS(x.Redis.Dir(), os.DirFS(from))); err != nil {
		x.Fatal(err)
	}
	x.Redis.Restart()
}

func TestErasureOutlastsAFullRedisARewindAndItsWorker(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts Redis and the broker")
	}
	t.Parallel()
	x := newErasing(t, startForErasure(t, places["file"](t), quick...), "faults", withDictionary...)
	x.trainDictionary()
	x.awaitCopied()
	earlier := filepath.Join(t.TempDir(), "redis")
	x.Redis.Pause()
	if err := os.CopyFS(earlier, os.DirFS(x.Redis.Dir())); err != nil {
		t.Fatal(err)
	}
	x.Redis.Resume()
	x.deleteByPosition()

	x.Redis.Do("CONFIG", "SET", "maxmemory", "1")
	interrupt := func(command *exec.Cmd) {
		x.awaitStage(expunge.StageGrace)
		_ = command.Process.Signal(os.Interrupt) // the exit code shows a failure
	}
	x.requireRemaining(x.eraseAnd(interrupt, "--grace", "1h"), erasecommand.PlaceWorker)
	x.Kill9()
	x.rewindRedis(earlier)
	x.requireStored(":zdicts:", "local:faults:0")
	x.Restart()
	x.await("the next worker to clear Redis without the command", func() bool {
		s := x.newSearch()
		s.inRedis(x.Redis)
		return len(s.found) == 0
	})
	x.requireRemaining(x.erase("--grace", "0"))
	x.requireWorking()
}

func TestErasureListsWhatItCannotReach(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the S3 server")
	}
	t.Parallel()
	w := startForErasure(t, places["s3"](t), quick...)
	x := newErasing(t, w, "left", "cleanup.policy=compact")
	w.create("dlq.left", 1, map[string]*string{"errors.deadletterqueue.group.enable": new("true")})
	replica := w.Redis.Replica("--appendonly", "yes", "--rdbcompression", "no")
	x.redisFolders = append(x.redisFolders, replica.Dir())
	update := func(format string, args ...any) {
		x.change(func(s *loadedTable) error {
			_, _, err := s.request(t.Context(), "POST", fmt.Appendf(nil, `{"requirements":[],"updates":[`+format+`]}`, args...))
			return err
		})
	}
	x.add(30, true)
	x.awaitCopied()
	s, err := x.engine(x.topic).load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	update(`{"action":"set-snapshot-ref","ref-name":"audit","type":"tag","snapshot-id":%d}`, s.table.CurrentSnapshot().SnapshotID)
	x.deleteByRewriting()
	x.add(3, true) // the DELETE has missed one of these
	x.requireStored(replica.Dir())
	x.requireRemaining(x.erase("--grace", "0"), erasecommand.PlaceRecords, erasecommand.PlaceRefs, erasecommand.PlaceDeadLetters)

	update(`{"action":"remove-snapshot-ref","ref-name":"audit"}`)
	checked := []string{"--grace", "0", "--accept", "dead-letters", "--filter", fmt.Sprintf("value.customer == %q || key == 'gone'", x.customer)}
	if err := x.producer.ProduceSync(t.Context(), &kgo.Record{Topic: x.topic, Key: []byte("gone")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	x.end++
	x.requireRemaining(x.erase(checked...), erasecommand.PlaceRecords, erasecommand.PlaceTombstones)

	x.deleteByRewriting()
	x.requireRemaining(x.erase(append(checked, "--accept", "tombstones")...))
	x.requireWorking()
}

// whileProducing runs do while other customers' records arrive.
func (x *erasing) whileProducing(do func()) {
	ctx, stop := context.WithCancel(x.Context())
	var producing sync.WaitGroup
	defer producing.Wait()
	defer stop()
	producing.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(500 * time.Millisecond) {
			if err := x.tryAdd(5, false); err != nil {
				x.Errorf("producing during the erasure: %v", err)
				return
			}
		}
	})
	do()
}

// addTrimmed gives partition 1 a record of the customer that DeleteRecords removes, and one that stays.
func (x *erasing) addTrimmed() {
	x.Helper()
	trimmed := &kgo.Record{Topic: x.topic, Partition: 1, Value: fmt.Appendf(nil, `{"customer":%q}`, x.customer)}
	kept := &kgo.Record{Topic: x.topic, Partition: 1, Value: []byte(`{"customer":"another"}`)}
	if err := x.producer.ProduceSync(x.Context(), trimmed, kept).FirstErr(); err != nil {
		x.Fatal(err)
	}
	x.await("the copy", func() bool { return x.property("korvet.end.1") == "2" })
	harness.Command(x.T, "topics", "trim", x.topic, "--partition", "1", "--keep", "1", "-b", x.Addr)
}

func TestErasureOfABusyTableOutlastsKills(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts brokers")
	}
	t.Parallel()
	w := startForErasure(t, places["file"](t), append([]string{"--korvet.broker.id=1"}, quick...)...)
	otherArgs := slices.Concat([]string{"--korvet.broker.id=2"}, quick, shortCache, w.place.args)
	other := harness.Start(t, harness.Options{Own: true, Redis: w.Redis, Args: otherArgs})
	x := newErasing(t, w, "busy")
	x.add(90, true)
	x.awaitCopied()
	x.whileProducing(func() {
		x.deleteByPosition()
		x.addTrimmed()
		x.requireStored("/data/partition=0/", "/data/partition=1/", ".aof")
		args := []string{"--grace", "3s", "--search", x.customer}
		killed := x.command(args...)
		if err := killed.Start(); err != nil {
			t.Fatal(err)
		}
		x.await("the request", func() bool { return x.property("korvet.erasure") != "" })
		_ = killed.Process.Kill() // it may have ended
		_ = killed.Wait()
		w.Broker.Kill9()
		other.Kill9()
		removeUnfinishedUploads(t, w.place.folder)
		w.Broker.Restart()
		other.Restart()
		x.requireRemaining(x.erase(args...))
		x.requireGone()
	})
	x.requireWorking()
}

// removeUnfinishedUploads does what the erase command asks of the operator if a kill has interrupted an upload.
func removeUnfinishedUploads(t *testing.T, folder string) {
	err := filepath.WalkDir(folder, func(path string, entry os.DirEntry, err error) error {
		if err != nil || !strings.HasPrefix(entry.Name(), ".unfinished-") {
			return err
		}
		return os.Remove(path)
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestErasureReachesTheFilesThatOtherWorkersWrote(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for two workers to share the buckets")
	}
	t.Parallel()
	w := startForErasure(t, places["file"](t), append([]string{"--korvet.broker.id=1"}, quick...)...)
	otherArgs := slices.Concat([]string{"--korvet.broker.id=2"}, quick, shortCache, w.place.args)
	other := harness.Start(t, harness.Options{Own: true, Redis: w.Redis, Args: otherArgs})
	x := newErasing(t, w, "helped", "storage.layout=record")
	x.padding = strings.Repeat(".", 64<<10)
	helped := func() float64 {
		const copiedTasks = `korvet_storage_archive_tasks_total{result="copied"}`
		return w.Metric(copiedTasks) + other.Metric(copiedTasks)
	}
	addUntilHelped := func(withCustomer bool) {
		before := helped()
		x.await("the other worker to write a file", func() bool {
			x.add(150, withCustomer)
			x.awaitCopied()
			return helped() > before
		})
	}
	addUntilHelped(true)
	x.deleteByPosition()
	x.requireStored("/data/partition=0/")
	x.requireRemaining(x.eraseAnd(func(*exec.Cmd) {
		x.await("the request", func() bool { return x.property("korvet.erasure") != "" })
		addUntilHelped(false)
	}, "--grace", "3s", "--search", x.customer))
	x.requireGone()
	x.requireWorking()
}

func TestErasureReachesHistoryAndClusteredFiles(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for retention and merges")
	}
	t.Parallel()
	args := append([]string{"--korvet.storage.remote.iceberg.target-file-size=64KB"}, quick...)
	x := newErasing(t, startForErasure(t, places["file"](t), args...), "years", "retention.ms=2000",
		"remote.storage.iceberg.retention.ms=-1", "remote.storage.iceberg.cluster.by=customer")
	const run = "-by" // in the name of a clustered file
	countFiles := func() (runs int, rows int64) {
		s, err := x.engine(x.topic).load(t.Context())
		if err != nil {
			return 0, 0
		}
		for _, d := range s.data {
			runs += strings.Count(filepath.Base(d.FilePath()), run)
			rows += d.Count()
		}
		return runs, rows
	}
	x.await("clustered files", func() bool {
		x.add(1500, true)
		x.awaitCopied()
		runs, _ := countFiles()
		return runs > 0
	})
	x.await("all records to leave the log", func() bool { return x.property("korvet.start.0") == fmt.Sprint(x.end) })
	x.deleteByPosition()
	x.requireStored(run, ".avro")
	x.requireRemaining(x.erase("--grace", "0", "--search", x.customer))
	x.requireGone()
	if runs, rows := countFiles(); runs == 0 || rows != int64(len(x.kept)) {
		t.Errorf("the table has %d clustered files and %d rows, want %d rows", runs, rows, len(x.kept))
	}
	harness.Command(t, slices.Concat([]string{"tables", "verify", x.topic}, x.settings)...)
}

// The tier is in the data directory, or the cluster replicates its own Redis.
func TestErasureWithDefaultSettings(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for default ticks")
	}
	begin := func(t *testing.T, w *world, settings []string) *erasing {
		w.connect()
		x := newErasing(t, w, "orders")
		x.settings = append(settings, x.settings...)
		x.add(90, true)
		x.awaitCopied()
		x.deleteByPosition()
		return x
	}
	t.Run("alone", func(t *testing.T) {
		t.Parallel()
		dir := t.TempDir()
		w := &world{T: t, place: place{folder: dir}, Broker: harness.Start(t, harness.Options{Own: true, DataDir: dir})}
		x := begin(t, w, []string{"--korvet.redis.data-dir=" + dir, "--redis-uri", "redis://" + w.RedisAddr})
		x.requireStored(".aof", ".parquet")
		damaged := filepath.Join(dir, "damaged-end.aof")
		if err := os.WriteFile(damaged, []byte(x.customer), 0o600); err != nil {
			t.Fatal(err)
		}
		x.whileReading(func() { x.requireRemaining(x.erase("--timeout", "10m"), erasecommand.PlaceRedisFiles) })
		if found := x.stored(); !slices.Equal(found, []string{damaged}) {
			t.Errorf("the customer is in %v", found)
		}
	})
	t.Run("peers", func(t *testing.T) {
		t.Parallel()
		store := places["file"](t)
		peers := harness.StartPeers(t, 3, store.args...)
		x := begin(t, &world{T: t, place: store, Broker: peers.Machines[0].Broker}, peers.Settings)
		for _, m := range peers.Machines {
			x.redisFolders = append(x.redisFolders, m.DataDir)
		}
		x.requireStored(x.redisFolders...)
		x.requireRemaining(x.erase("--timeout", "10m"))
		x.requireGone()
	})
}

func TestErasureReachesEveryMemberAndListsOneThatIsDown(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts a member")
	}
	t.Parallel()
	store := places["file"](t)
	peers := harness.StartPeers(t, 3, slices.Concat(store.args, quick, shortCache)...)
	primary := peers.Primary()
	follower := peers.Machines[(primary.ID+1)%3]
	w := &world{T: t, place: store, Broker: primary.Broker}
	w.connect()
	x := newErasing(t, w, "members")
	x.settings = slices.Concat(peers.Settings, x.settings)
	for _, m := range peers.Machines {
		x.redisFolders = append(x.redisFolders, m.DataDir)
	}

	x.add(90, true)
	x.awaitCopied()
	x.deleteByPosition()
	x.requireStored(x.redisFolders...)

	follower.Crash()
	x.requireRemaining(x.erase("--grace", "0"), erasecommand.PlaceRedisFiles)
	for _, path := range x.stored() {
		if !strings.HasPrefix(path, follower.DataDir) {
			t.Errorf("a running member keeps the customer in %s", path)
		}
	}

	follower.Restart()
	peers.AwaitHealthy()
	damaged := filepath.Join(follower.DataDir, "damaged-end.aof")
	if err := os.WriteFile(damaged, []byte(x.customer), 0o600); err != nil {
		t.Fatal(err)
	}
	x.requireRemaining(x.erase("--grace", "0"), erasecommand.PlaceRedisFiles)

	if err := os.Remove(damaged); err != nil {
		t.Fatal(err)
	}
	x.requireRemaining(x.erase("--grace", "0"))
	x.requireWorking()
}
