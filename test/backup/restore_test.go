package backup

import (
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// describeFiles returns the size, time and mode of everything in a directory.
func describeFiles(t *testing.T, dir string) map[string]string {
	all := map[string]string{}
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			all[path] = fmt.Sprint(info.Size(), info.ModTime(), info.Mode())
		}
		return err
	}))
	return all
}

func TestABackupUnderTrafficIsRestoredAtAnotherPath(t *testing.T) {
	original := newSite(t, quick...).start()
	traffic := original.newTraffic()
	stop := traffic.flow()
	target := filepath.Join(t.TempDir(), "50% of #1?")

	var ids []string
	var before, after []int64
	for range 3 {
		original.awaitCopy("tiered", "compacted")
		before = append(before, traffic.committed.Load())
		ids = append(ids, original.backUp(target, "--keep", "2").ID)
		after = append(after, traffic.committed.Load()+1)
	}
	stop()
	original.broker.Stop()
	untouched := describeFiles(t, original.dir)

	newSite(t).expectFailure("has no backup", "backup", "restore", target, "--id", ids[0])
	for i := 1; i < len(ids); i++ {
		restored := newSite(t, quick...).restore(target, "--id", ids[i]).start()
		traffic.expectAt(restored, before[i], after[i])
		restored.awaitCopy("tiered", "batches", "compacted")
		restored.broker.ExpectNoRestore()
		restored.broker.Stop()
	}

	if !maps.Equal(describeFiles(t, original.dir), untouched) {
		t.Error("a restored broker has changed the original's files")
	}
	for path, description := range describeFiles(t, target) {
		if !strings.HasSuffix(description, "-rw-------") {
			t.Errorf("%s is not private: %s", path, description)
		}
	}
}

func TestEverythingBesideTheRecordsIsRestoredWithDefaultSettings(t *testing.T) {
	original := newSite(t, "--korvet.broker.auto-create-topics-enable=false").start()
	traffic := original.newTraffic("tiered", "shared")
	traffic.send(10)
	original.awaitCopy("tiered")
	count := traffic.send(5)
	must(t, traffic.begin(t.Context(), aborted))

	createUser := original.command("users", "create", "analyst", "--password-stdin")
	createUser.Stdin = strings.NewReader("a long enough password")
	must(t, createUser.Run())
	original.redis("HSET", "korvet:views", "recent", `{"name":"recent","dialect":"duckdb","query":"FROM tiered"}`)
	early := original.register("Early")
	target := t.TempDir()
	siteAt(t, original.dir).backUp(target) // The command lacks the broker's flag.
	late := original.register("Late")

	restored := newSite(t)
	out, err := restored.command("backup", "restore", target).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "ran with korvet.broker.auto-create-topics-enable=false") {
		t.Fatalf("%v: %s", err, out)
	}
	traffic.expectAt(restored.start(), count, count)
	restored.awaitAuditEntry(`route="korvet backup restore" action=restore object_type=cluster outcome=ok`)

	if got := restored.register("Early"); got != early {
		t.Errorf("the schema has the id %d, want %d", got, early)
	}
	if got := restored.register("Other"); got < late+1_000_000 {
		t.Errorf("a new schema has the id %d, which the original at %d could reach", got, late)
	}
	if got := restored.run("users", "list"); !strings.Contains(got, "analyst") {
		t.Errorf("the users are %s", got)
	}
	if got := restored.redis("HGET", "korvet:views", "recent"); !strings.Contains(got, "FROM tiered") {
		t.Errorf("the view is %s", got)
	}
	restored.expectFailure("the SQL view recent exists", "backup", "restore", target, "--topic", "tiered", "--as", "Recent")
	if got := restored.run("doctor", "--json", "--korvet.http.port=0"); !strings.Contains(got, "the newest backup is of") {
		t.Errorf("doctor reports %s", got)
	}

	restored.expectFailure("from before a restore", "backup", "create", target)
	restored.backUp(target, "--take-over")
	traffic.expectAt(newSite(t).restore(target).start(), count+1, count+1)
}

// secondInventory matches the request with which a backup begins to read the tables after Redis's snapshot.
func secondInventory() func(*http.Request) bool {
	seen := 0
	return func(r *http.Request) bool {
		if r.URL.Query().Has("delimiter") {
			seen++
		}
		return seen == 2
	}
}

func TestWhatHappensAfterRedisSnapshotIsNotRestored(t *testing.T) {
	store := newBucket(t)
	original := newSite(t, append(store.tier("original"), quick...)...).start()
	traffic := original.newTraffic("tiered", "compacted", "batches")
	count := traffic.send(10)
	original.awaitCopy("tiered", "compacted", "batches")
	must(t, traffic.begin(t.Context(), count))

	target := t.TempDir()
	resume, _ := store.pauseAt(t, original.command("backup", "create", target, store.viaProxy()), secondInventory())
	must(t, traffic.client.EndTransaction(t.Context(), kgo.TryCommit))
	traffic.committed.Add(1)
	traffic.send(10)
	original.client("topics", "delete", "batches")
	original.client("topics", "create", "later", "--table", "json")
	original.awaitCopy("tiered", "compacted")
	original.expectFailure("another backup to this target is running", "backup", "create", target)
	must(t, resume())

	newSite(t, store.tier("original")...).expectFailure("needs a store of its own", "backup", "restore", target)
	restored := newSite(t, store.tier("restored")...).restore(target)
	siteAt(t, restored.dir, store.tier("original")...).expectNoStart("is not this cluster's store")
	traffic.expectAt(restored.start(), count, count)
	if got := restored.client("topics", "list"); strings.Contains(got, "later") {
		t.Errorf("the topics are %s", got)
	}
}

func TestTheHoldOfAKilledBackupExpires(t *testing.T) {
	store := newBucket(t)
	settings := append(store.tier("tier"), "--korvet.storage.remote.metadata-max-age=1s")
	s := newSite(t, append(settings, quick...)...).start()
	s.newTraffic("tiered").send(3)
	s.awaitCopy("tiered")

	target := t.TempDir()
	command := s.command("backup", "create", target, store.viaProxy())
	store.pauseAt(t, command, secondInventory())
	eventually(t, func() error {
		out, _ := s.command("tables", "erase", "tiered", "--grace", "0s", "--timeout", "8s").CombinedOutput()
		if !strings.Contains(string(out), "a running backup needs") {
			return fmt.Errorf("the erasure does not wait: %s", out)
		}
		return nil
	})

	must(t, command.Process.Kill())
	if got := s.run("tables", "erase", "tiered", "--grace", "0s", "--search", "nobody"); !strings.Contains(got, "The backups in "+target) {
		t.Errorf("the erasure does not name the backups: %s", got)
	}
	if got := s.run("doctor", "--json", "--korvet.http.port=0"); !strings.Contains(got, "the command was killed") {
		t.Errorf("doctor reports %s", got)
	}
	s.backUp(target)
}

func TestARenamedOrCopiedDataDirectoryNeedsNoLink(t *testing.T) {
	first := newSite(t, quick...).start()
	traffic := first.newTraffic()
	for range 2 {
		traffic.send(10)
		first.awaitCopy("tiered", "compacted")
	}
	first.broker.Stop()
	untouched := describeFiles(t, first.dir)

	copied := newSite(t, quick...)
	must(t, os.CopyFS(copied.dir, os.DirFS(first.dir)))
	traffic.expectAt(copied.start(), 20, 20)
	copied.awaitCopy("tiered", "compacted")
	copied.broker.Stop()
	if !maps.Equal(describeFiles(t, first.dir), untouched) {
		t.Error("the copy has changed the original's files")
	}

	must(t, os.RemoveAll(first.dir))
	must(t, os.Rename(copied.dir, first.dir))
	traffic.expectAt(first.start(), 21, 21)
	first.awaitCopy("tiered", "compacted")
}

// The packages keep the tables beside the data directory.
func TestACopyOfAPackagesDirectoriesIsAnInstallationOfItsOwn(t *testing.T) {
	packageAt := func(root string) *site {
		return siteAt(t, root+"/data", append(quick, "--korvet.storage.remote.path=file://"+root+"/tables")...)
	}
	first, second, target := t.TempDir(), t.TempDir(), t.TempDir()
	original := packageAt(first).start()
	traffic := original.newTraffic("tiered", "compacted")
	traffic.send(10)
	original.awaitCopy("tiered", "compacted")
	original.backUp(target)
	original.broker.Stop()

	must(t, os.WriteFile(first+"/tables/korvet/notes.txt", nil, 0o600))
	must(t, os.CopyFS(second, os.DirFS(first)))
	original.start().backUp(target)
	original.broker.Stop()
	must(t, os.RemoveAll(first))

	copied := packageAt(second).start()
	traffic.expectAt(copied, 10, 10)
	must(t, os.Remove(second+"/tables/korvet/notes.txt"))
	copied.expectFailure("is a copy or has gone back in time", "backup", "create", target)

	must(t, os.Symlink(second+"/tables", target+"/link"))
	copied.expectFailure("inside the remote tier", "backup", "create", target+"/link/backups")
}

func TestARestoreWarnsOfRecordsThatHaveExpiredSince(t *testing.T) {
	original := newSite(t).start()
	original.client("topics", "create", "brief", "--config", "retention.ms=1")
	original.client("topics", "create", "young")
	original.client("topics", "create", "latest", "--config", "retention.ms=1")
	original.client("topics", "alter", "latest", "--config", "cleanup.policy=compact")
	original.client("topics", "create", "history", "--table", "json", "--config", "retention.ms=1000",
		"--config", "remote.storage.iceberg.retention.ms=-1")
	target := t.TempDir()
	original.backUp(target)

	out, err := newSite(t).command("backup", "restore", target).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "retention will delete the records of brief that have expired") {
		t.Errorf("%v: %s", err, out)
	}
}
