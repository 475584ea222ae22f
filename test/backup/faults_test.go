package backup

import (
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/backup/repository"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/test/harness"
)

// filledSite has ten transactions, which have left Redis.
func filledSite(t *testing.T) (*site, *traffic) {
	s := newSite(t, quick...).start()
	traffic := s.newTraffic("tiered")
	traffic.send(10)
	s.awaitCopy("tiered")
	return s, traffic
}

// killAt runs a command up to its nth request, and reports whether it had that many.
func (b *bucket) killAt(t *testing.T, cmd *exec.Cmd, n int) bool {
	resume, paused := b.pauseAt(t, cmd, func(*http.Request) bool {
		n--
		return n == 0
	})
	if paused {
		must(t, cmd.Process.Kill())
		_ = resume()
	}
	return paused
}

func TestABackupCanBeKilledAtEveryRequest(t *testing.T) {
	s, traffic := filledSite(t)
	target := newBucket(t)
	location := target.asLocation(t)
	s.backUp(location)
	count := traffic.send(10)
	s.awaitCopy("tiered")

	n := 1
	for ; target.killAt(t, s.command("backup", "create", location, "--take-over"), n); n++ {
		s.run("backup", "verify", location)
		if n != 5 { // One run waits for the lease of its predecessor.
			s.redis("DEL", "korvet:backups")
		}
	}
	t.Logf("killed %d runs", n-1)

	created := s.backUp(location, "--keep", "1")
	if stored := describeFiles(t, filepath.Join(target.Folder, "tier", "korvet-backup", "files")); len(stored) != created.Files {
		t.Errorf("the bucket has %d files, and its only backup %d", len(stored), created.Files)
	}
	traffic.expectAt(newSite(t).restore(location).start(), count, count)
}

func TestARestoreCanBeKilledAtEveryRequest(t *testing.T) {
	s, traffic := filledSite(t)
	store := newBucket(t)
	location := store.asLocation(t)
	s.backUp(location)

	restored := newSite(t, store.tier("restored")...)
	t.Cleanup(func() { redisproc.Kill(filepath.Join(restored.dir, "restore")) })
	n := 1
	for ; store.killAt(t, restored.command("backup", "restore", location, store.viaProxy()), n); n++ {
		if n%25 == 0 {
			restored.expectNoStart("is unfinished")
		}
	}
	t.Logf("killed %d runs", n-1)

	restored.expectFailure("has the data of a broker", "backup", "restore", location)
	traffic.expectAt(restored.start(), 10, 10)
	restored.expectFailure("uses the data directory", "backup", "restore", location)
}

func TestAFullTargetKeepsThePreviousBackup(t *testing.T) {
	s, traffic := filledSite(t)
	disk := harness.NewDisk(t, 64<<20)
	s.backUp(disk.DataDir())
	traffic.send(10)
	s.awaitCopy("tiered")

	free := disk.Fill(20 << 10)
	s.expectFailure("no space left", "backup", "create", disk.DataDir())
	traffic.expectAt(newSite(t).restore(disk.DataDir()).start(), 10, 10)

	free()
	s.backUp(disk.DataDir())
	traffic.expectAt(newSite(t).restore(disk.DataDir()).start(), 20, 20)
}

func TestAFullRedisCanBeBackedUp(t *testing.T) {
	s, traffic := filledSite(t)
	s.redis("CONFIG", "SET", "maxmemory", "1")
	target := t.TempDir()
	s.backUp(target)
	traffic.expectAt(newSite(t).restore(target).start(), 10, 10)
}

// copiesIn returns the paths of the newest backup's copies, by the names of their originals.
func copiesIn(t *testing.T, target string) map[string]string {
	repo, err := repository.Open(t.Context(), objstore.FileLocation(target), objstore.S3{})
	must(t, err)
	m, err := repo.Find(t.Context(), "")
	must(t, err)

	paths := map[string]string{"manifest": filepath.Join(target, "korvet-backup", "manifests", m.ID+".json.gz")}
	for _, f := range slices.Concat(m.Redis, m.Files) {
		if f.Size > 0 {
			paths[f.Name] = filepath.Join(target, "korvet-backup", "files", f.Object)
		}
	}
	return paths
}

func flipBit(t *testing.T, path string) {
	content, err := os.ReadFile(path)
	must(t, err)
	content[len(content)/2] ^= 1
	must(t, os.WriteFile(path, content, 0o600))
}

func TestEveryDamagedFileIsNoticed(t *testing.T) {
	s, traffic := filledSite(t)
	s.broker.Pause() // With one version of the table, a restore needs every file.
	target := t.TempDir()
	s.backUp(target)

	var dataFile string
	for name, path := range copiesIn(t, target) {
		flipBit(t, path)
		s.expectFailure(path, "backup", "verify", target)
		newSite(t).expectFailure(path, "backup", "restore", target)
		flipBit(t, path)
		if strings.HasSuffix(name, ".parquet") {
			dataFile = path
		}
	}

	must(t, os.Remove(dataFile))
	restored := newSite(t)
	restored.expectFailure("the backup is damaged", "backup", "restore", target)
	if got := restored.run("backup", "restore", target, "--skip-damaged", "--json"); !strings.Contains(got, ".parquet") {
		t.Errorf("the restore does not name what it has left out: %s", got)
	}
	restored.start().run("tables", "repair", "--accept-data-loss")
	restored.connectTraffic(traffic.topics).send(1)
	restored.read("tiered", 0)
	restored.run("tables", "verify", "tiered")

	// The next backup copies the lost file again, and leaves the other table files alone.
	before := describeFiles(t, target)
	s.backUp(target)
	after := describeFiles(t, target)
	for name, path := range copiesIn(t, target) {
		if strings.HasPrefix(name, "tiered-") && path != dataFile && before[path] != after[path] {
			t.Errorf("%s was copied again", name)
		}
	}
	s.broker.Resume()
	traffic.expectAt(newSite(t).restore(target).start(), 10, 10)
}

func TestADamagedInstallationDoesNotReplaceItsBackup(t *testing.T) {
	s, traffic := filledSite(t)
	target := t.TempDir()
	s.backUp(target)
	newSite(t).start().expectFailure("another cluster", "backup", "create", target)

	s.broker.Pause()
	defer s.broker.Resume()
	tables, _ := filepath.Glob(filepath.Join(s.dir, "tier", "korvet", "tiered-*"))
	must(t, os.RemoveAll(tables[0]))
	s.expectFailure("the table of tiered lacks the offsets 0 to", "backup", "create", target)
	must(t, os.RemoveAll(filepath.Dir(tables[0])))
	s.expectFailure("mount or restore it", "backup", "create", target)

	traffic.expectAt(newSite(t).restore(target).start(), 10, 10)
}

// filesOf returns the files of a site whose names match a pattern, oldest first.
func (s *site) filesOf(pattern string) (paths []string) {
	times := map[string]time.Time{}
	must(s, filepath.Walk(s.dir, func(path string, info fs.FileInfo, err error) error {
		if matches, _ := filepath.Match(pattern, filepath.Base(path)); matches && err == nil {
			paths = append(paths, path)
			times[path] = info.ModTime()
		}
		return nil
	}))
	slices.SortFunc(paths, func(a, b string) int { return times[a].Compare(times[b]) })
	return paths
}

func TestDamageThatTheBrokerHasNotNoticedStopsABackup(t *testing.T) {
	s := newSite(t, "--korvet.storage.worker.tick-interval=300ms", "--korvet.storage.remote.iceberg.merge.enabled=false").start()
	traffic := s.newTraffic("tiered", "shared")
	for range 2 {
		traffic.send(1)
		s.awaitCopy("tiered")
	}
	s.broker.Pause()
	defer s.broker.Resume()

	for pattern, message := range map[string]string{
		"*.l0": "lacks records of shared", "*.parquet": "lacks records of tiered", "*.base.rdb": "send BGREWRITEAOF",
	} {
		path := s.filesOf(pattern)[0]
		whole, err := os.ReadFile(path)
		must(t, err)
		must(t, os.Truncate(path, 20))
		s.expectFailure(message, "backup", "create", t.TempDir())
		must(t, os.WriteFile(path, whole, 0o600))
	}

	// The loss of an earlier snapshot costs no record.
	must(t, os.Remove(s.filesOf("snap-*")[0]))
	target := t.TempDir()
	if out, err := s.command("backup", "create", target).CombinedOutput(); err != nil || !strings.Contains(string(out), "stays unreadable") {
		t.Fatalf("%v: %s", err, out)
	}
	traffic.expectAt(newSite(t).restore(target).start(), 2, 2)
}

func TestANewBackupLeavesTheOnlyEarlierOneUnlessItsRunSaysOtherwise(t *testing.T) {
	s, _ := filledSite(t)
	target := t.TempDir()
	for i, run := range []struct {
		flags   []string
		removed int
	}{{nil, 0}, {nil, 0}, {nil, 1}, {[]string{"--keep", "1"}, 2}, {nil, 0}} {
		if created := s.backUp(append([]string{target}, run.flags...)...); len(created.Removed) != run.removed {
			t.Errorf("run %d has removed %v, want %d backups", i, created.Removed, run.removed)
		}
	}
}
