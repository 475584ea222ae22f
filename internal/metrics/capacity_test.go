package metrics

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// expectSeries checks all series whose names have a prefix, which the wanted lines leave out.
func expectSeries(t *testing.T, m *Metrics, prefix string, want ...string) {
	t.Helper()
	var got []string
	for line := range strings.SplitSeq(scrape(t, m), "\n") {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			got = append(got, rest)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q", prefix, got, want)
	}
}

func TestScrapeShowsTheMemoryOfCurrentPrimaries(t *testing.T) {
	primaries := []RedisMemory{{Shard: "a:1", Used: 80, Limit: 100}, {Shard: "b:1", Used: 5, Machine: 900}}
	m := New(Options{RedisMemory: func() []RedisMemory { return primaries }})
	expectSeries(t, m, "korvet_redis_memory_limit_bytes", `{shard="a:1"} 100`, `{shard="b:1"} 0`)

	primaries = primaries[1:]
	expectSeries(t, m, "korvet_redis_memory_",
		`limit_bytes{shard="b:1"} 0`, `machine_bytes{shard="b:1"} 900`, `used_bytes{shard="b:1"} 5`)
}

func TestScrapeShowsOnlyDisksThatCanBeMeasured(t *testing.T) {
	m := New(full())
	m.Disks.DiskSpace("data", 30, 80, 10)
	m.Disks.DiskSpace("tables", 1, 2, 0)
	m.Disks.DiskSpace("tables", 0, 0, 0)
	expectSeries(t, m, "korvet_disk_",
		`free_bytes{directory="data"} 30`, `reserve_bytes{directory="data"} 10`, `size_bytes{directory="data"} 80`)
}

func TestRecoveryFileThatWasNeverWrittenDiffersFromNone(t *testing.T) {
	const name = "korvet_recovery_file_last_success_timestamp_seconds "
	m := New(full())
	expectSeries(t, m, name)

	m.RecoveryFile.Enabled()
	expectSeries(t, m, name, "0")

	m.RecoveryFile.Current(time.Unix(1234, 0))
	expectSeries(t, m, name, "1234")
}

func TestTopicsBeyondTheLimitShareTheirGreatestAge(t *testing.T) {
	m := New(full())
	m.Worker.WatchWorker(func() WorkerShare {
		return WorkerShare{Uncopied: []Uncopied{
			{Topic: "d", Age: time.Minute, Overdue: time.Second}, {Topic: "c", Age: time.Hour},
			{Topic: "a", Age: 2 * time.Second}, {Topic: OtherTopics},
		}}
	})
	m.Worker.WorkerLeads(false) // as after a failed tick

	expectSeries(t, m, "korvet_storage_uncopied_",
		`age_seconds{topic="_other"} 3600`, `age_seconds{topic="a"} 2`,
		`overdue_seconds{topic="_other"} 1`, `overdue_seconds{topic="a"} 0`)
}
