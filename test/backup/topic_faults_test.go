package backup

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// deletedInBucket has deleted the topic "tiered" after a backup, and returns its records.
func deletedInBucket(t *testing.T, store *bucket) (s *site, location string, records []string) {
	s = newSite(t, append(store.tier("tier"), quick...)...).start()
	s.newTraffic("tiered").send(10)
	s.awaitCopy("tiered")
	s.client("topics", "alter", "tiered", "--config", "remote.storage.iceberg.target.lag.ms=1h")
	s.numbered("tiered", 0, 10, 20)

	records = s.dump("tiered")
	location = t.TempDir()
	s.backUp(location)
	s.client("topics", "delete", "tiered")
	return s, location, records
}

func (s *site) hasTopic(name string) bool {
	topics, err := kadm.NewClient(s.kafka()).ListTopics(s.Context())
	must(s, err)
	return topics.Has(name)
}

// awaitTableFolders waits until a number of folders in the bucket have data files.
func (b *bucket) awaitTableFolders(t *testing.T, want int) {
	t.Helper()
	eventually(t, func() error {
		files, _ := filepath.Glob(filepath.Join(b.Folder, "tier", "korvet", "tiered-*", "data", "*", "*"))
		folders := map[string]bool{}
		for _, file := range files {
			folders[filepath.Dir(filepath.Dir(file))] = true
		}

		if len(folders) != want {
			return fmt.Errorf("the bucket has data in %v, want %d folders", folders, want)
		}
		return nil
	})
}

func writesDataFile(r *http.Request) bool {
	return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".parquet")
}

func writesManifestList(r *http.Request) bool {
	return r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/snap-")
}

func TestAKilledRestoreOfATopicIsReportedAndCanBeRepeated(t *testing.T) {
	store := newBucket(t)
	s, location, records := deletedInBucket(t, store)
	scratch := t.TempDir()
	t.Setenv("TMPDIR", scratch)

	for _, step := range []func(*http.Request) bool{writesDataFile, writesManifestList} {
		cmd := s.command("backup", "restore", location, "--topic", "tiered", store.viaProxy())
		resume, paused := store.pauseAt(t, cmd, step)
		if !paused {
			t.Fatal("the command has ended without the request")
		}
		must(t, cmd.Process.Kill())
		_ = resume()

		report, _ := s.command("doctor", "--json", "--korvet.http.port=0").Output()
		if s.hasTopic("tiered") || strings.Count(string(report), "has not ended") != 1 {
			t.Fatalf("the topic exists, or doctor reports %s", report)
		}
	}

	s.restoreTopic(location, "tiered")
	s.expectDump("tiered", records)
	store.awaitTableFolders(t, 1)
	s.run("tables", "verify", "tiered")
	if report := s.run("doctor", "--json", "--korvet.http.port=0"); strings.Contains(report, "has not ended") {
		t.Errorf("doctor reports %s", report)
	}
	if left, _ := filepath.Glob(filepath.Join(scratch, "korvet-*")); len(left) > 0 {
		t.Errorf("the commands have left %v", left)
	}
}

func TestOnlyOneOfTwoRestoresCreatesTheTopic(t *testing.T) {
	store := newBucket(t)
	s, location, records := deletedInBucket(t, store)

	resume, _ := store.pauseAt(t, s.command("backup", "restore", location, "--topic", "tiered", store.viaProxy()), writesManifestList)
	s.restoreTopic(location, "tiered")
	if err := resume(); err == nil {
		t.Error("the first command has succeeded too")
	}

	s.expectDump("tiered", records)
	s.run("tables", "verify", "tiered")
}

func TestARestoreLeavesATopicThatAClientHasCreatedMeanwhile(t *testing.T) {
	writesMetadata := func(r *http.Request) bool {
		return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".metadata.json")
	}
	store := newBucket(t)
	s, location, _ := deletedInBucket(t, store)

	for _, step := range []func(*http.Request) bool{writesDataFile, writesMetadata} {
		resume, _ := store.pauseAt(t, s.command("backup", "restore", location, "--topic", "tiered", store.viaProxy()), step)
		s.client("topics", "create", "tiered")
		if err := resume(); err == nil || !strings.Contains(err.Error(), "topic tiered was created meanwhile") {
			t.Errorf("the command ends with %v", err)
		}

		s.numbered("tiered", 0, 100, 103)
		store.awaitTableFolders(t, 0)
		if got := s.read("tiered", 102); !slices.Equal(got, []int64{100, 101, 102}) {
			t.Errorf("the new topic has %v", got)
		}
		s.client("topics", "delete", "tiered")
	}
}

func TestTheLogsOfAKilledRestoreGiveWayToANewTopic(t *testing.T) {
	location := backUpLargeTopic(t)
	redis := redistest.Start(t, "--maxmemory", "32mb")
	s := ownRedisSite(t, redis, "--korvet.redis.uri="+redis.URI())

	// The command cannot finish, because it waits for room.
	cmd := s.command("backup", "restore", location, "--topic", "large")
	must(t, cmd.Start())
	redistest.Eventually(t, "the first records", func() bool { return redis.Text("XLEN", largeStream) != "0" })
	must(t, cmd.Process.Kill())
	_ = cmd.Wait()

	s.client("topics", "create", "large")
	s.numbered("large", 0, 0, 2)
	if got := s.read("large", 1); !slices.Equal(got, []int64{0, 1}) {
		t.Errorf("the new topic has %v", got)
	}
}

const largeStream = "korvet:storage:local:large:0"

// backUpLargeTopic returns the location of a backup with 400 records of 100 KB.
func backUpLargeTopic(t *testing.T) string {
	original := newSite(t).start()
	original.client("topics", "create", "large")
	client := original.kafka()
	for range 400 {
		client.Produce(t.Context(), &kgo.Record{Topic: "large", Value: make([]byte, 100_000)}, nil)
	}
	must(t, client.Flush(t.Context()))

	location := t.TempDir()
	original.backUp(location)
	return location
}

func TestATopicThatRedisCannotHoldIsNotRestored(t *testing.T) {
	location := backUpLargeTopic(t)
	redis := redistest.Start(t, "--maxmemory", "32mb")
	s := ownRedisSite(t, redis, "--korvet.redis.uri="+redis.URI())
	s.expectFailure("no room for the topic", "backup", "restore", location, "--topic", "large")
	if length := redis.Text("XLEN", largeStream); length != "0" || s.hasTopic("large") {
		t.Errorf("redis still has the topic, or %s of its records", length)
	}

	redis.Do("CONFIG", "SET", "maxmemory", "128mb")
	if got := s.restoreTopic(location, "large").Logs[0].End; got != 400 {
		t.Errorf("the log ends at %d, want 400", got)
	}
}

func TestTheFlagsOfATopicsRestoreAreChecked(t *testing.T) {
	for text, flags := range map[string][]string{
		"need --topic":            {"--as", "copy"},
		"give --topic once":       {"--topic", "a", "--topic", "b"},
		"--as is empty":           {"--topic", "a", "--as="},
		"only for a whole backup": {"--topic", "a", "--skip-damaged"},
		"an internal topic":       {"--topic", "a", "--as", "__consumer_offsets"},
		"--topic-config a: write": {"--topic", "a", "--topic-config", "a"},
	} {
		newSite(t).expectFailure(text, append([]string{"backup", "restore", t.TempDir()}, flags...)...)
	}
}

func TestADamagedTableIsNotRestored(t *testing.T) {
	s, _ := filledSite(t)
	location := t.TempDir()
	s.backUp(location)
	for path := range describeFiles(t, location) {
		content, err := os.ReadFile(path)
		must(t, err)
		if strings.HasPrefix(string(content), "PAR1") {
			content[len(content)/2]++
			must(t, os.WriteFile(path, content, 0o600))
		}
	}

	s.expectFailure("the backup is damaged", "backup", "restore", location, "--topic", "tiered", "--as", "copy")
	if s.hasTopic("copy") {
		t.Error("the topic exists")
	}
	s.restoreTopic(location, "plain", "--as", "copy")
}
