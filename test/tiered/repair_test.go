package tiered

import (
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/testseed"
)

func (c *fileCopy) expectLost(topic, want string) {
	c.Helper()
	if got := c.lost[topic].String(); got != want {
		c.Errorf("%s: lost offsets %q, want %q", topic, got, want)
	}
}

func TestAStoreThatIsOlderThanRedisIsReportedAndRepaired(t *testing.T) {
	c := startFileCopy(t, "cold", "warm", "transactions", "compacted")
	c.copiedTraffic()
	c.addTopic("empty")
	c.addTopic("history")
	c.copyFiles(inStore)
	c.addTopic("later")
	c.copiedTraffic()
	c.copyFiles(inRedis)
	c.restore()
	c.resume()

	c.expect(false, "partition 0: the store lacks records: offsets 10 to 19 are lost", "tables", "verify", "cold")
	c.expect(false, "offsets 10 to 19 can be copied from Redis again", "tables", "verify", "warm")
	c.expect(false, "offsets 0 to 9 are lost", "tables", "verify", "later")
	c.expect(false, "partition 0: offsets 10 to 19 are lost", "doctor")
	c.expect(false, "korvet tables repair --accept-data-loss", "recover")
	c.expect(false, "no topic with a table named missing", "tables", "repair", "missing")
	c.expect(false, "cold: not repaired", "tables", "repair", "--dry-run", "--accept-data-loss")

	for _, r := range c.repair() {
		if r.Repaired != (r.Topic == "warm") {
			t.Errorf("%s: repaired is %v without consent", r.Topic, r.Repaired)
		}
	}
	c.repair("--accept-data-loss")
	c.expectLost("cold", "10 to 19")
	c.expectLost("warm", "")
	c.expectLost("empty", "0 to 9")
	c.expectLost("history", "0 to 9")
	c.expectLost("later", "0 to 9")
	c.expectWhole()
	c.expect(true, "offsets 10 to 19: lost from the store", "tables", "verify", "cold")
}

func TestAnUnmountedStoreIsNoLoss(t *testing.T) {
	c := startFileCopy(t, "cold")
	c.copiedTraffic()
	c.Stop()

	c.must(os.Rename(c.dir+"/tier", c.copyDir+"/tier"))
	c.must(os.Mkdir(c.dir+"/tier", 0o700))
	c.expect(false, "the store lacks this cluster's data", "tables", "repair", "--accept-data-loss")

	c.must(os.Remove(c.dir + "/tier")) // it must still be empty
	c.must(os.Rename(c.copyDir+"/tier", c.dir+"/tier"))
	c.resume()
	c.expectWhole()
}

func TestConsumersPassLostL0ObjectsAfterARepair(t *testing.T) {
	c := startFileCopy(t, "shared")
	c.must(c.alter("shared", "segment.ms=3600000"))
	c.traffic()
	c.copyFiles(inStore)
	c.traffic()
	c.Stop()
	c.copyFiles(inRedis)
	c.resume()
	c.restore()
	c.resume()
	c.traffic()

	c.expect(false, "offsets 10 to 19 are lost", "tables", "verify", "shared")
	c.repair("--accept-data-loss")
	c.expectLost("shared", "10 to 19")
	c.expectRecords("shared")

	c.must(c.alter("shared", "segment.ms=200"))
	c.expectWhole()
}

func TestALogKeepsItsRecordsIfItsLongerTableLacksTheirFiles(t *testing.T) {
	c := startFileCopy(t, "warm")
	isData := func(name string) bool { return strings.Contains(name, "/data/") }
	c.copiedTraffic()
	c.copyFiles(isData)
	c.copiedTraffic()
	c.copyFiles(inRedis)
	c.copiedTraffic()
	c.copyFiles(func(name string) bool { return inStore(name) && !isData(name) })
	c.restore()
	c.resume()

	redistest.Eventually(t, "the refused takeover", func() bool {
		_, _ = c.admin.ListEndOffsets(t.Context(), "warm") // it only makes the broker open the partition
		return strings.Contains(c.Logs(), "run 'korvet tables repair'")
	})
	c.repair("--accept-data-loss")
	c.expectLost("warm", "20 to 29")
	c.expectWhole()
}

func TestARepairCanBeKilledWhileOtherPartitionsAreCopied(t *testing.T) {
	c := startFileCopy(t, "warm")
	c.copiedTraffic()
	c.copyFiles(inStore)
	c.copiedTraffic()
	c.copyFiles(func(name string) bool { return inRedis(name) || strings.Contains(name, "/metadata/") })
	c.restore()
	c.resume()

	_, err := c.admin.UpdatePartitions(t.Context(), 2, "warm")
	c.must(err)
	c.create("expiring", 2, tiered("segment.ms=200", "retention.ms=1000", "storage.layout=shared"))
	c.connect()
	ctx, stop := context.WithCancel(t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	load.Go(func() {
		for ctx.Err() == nil {
			c.client.ProduceSync(ctx, &kgo.Record{Topic: "warm", Partition: 1}, &kgo.Record{Topic: "expiring", Partition: 1})
		}
	})
	redistest.Eventually(t, "expired records", func() bool { return c.offset("expiring", 1, earliest) > 0 })

	for limit, done := 20*time.Millisecond, false; !done && limit < 30*time.Second; limit += limit / 3 {
		c.expect(true, "no table needs a repair", "tables", "repair", "expiring", "--dry-run")
		limited, cancel := context.WithTimeout(t.Context(), limit)
		command := exec.CommandContext(limited, harness.Binary(t), append([]string{"tables", "repair"}, c.settings...)...)
		done = command.Run() == nil
		cancel()
		t.Logf("within %v: repaired %v", limit, done)
	}

	c.copiedTraffic()
	c.expectRecords("warm")
	c.expect(true, "0 holes, 0 problems", "tables", "verify", "warm")
}

// Each file is copied at one of several moments, and is missing if it did not exist by then. The moment is drawn for
// each folder, as with tar, or for each file, as with a parallel copy of a bucket.
func TestFilesThatAreCopiedInAnyOrderAreRepaired(t *testing.T) {
	for seed := range testseed.Range(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			c := startFileCopy(t, slices.Collect(maps.Keys(copiedTopics))...)
			c.copiedTraffic()
			before := maps.Clone(c.sent)

			c.copyInRandomOrder(seed)
			c.restore()
			if brokerRuns := seed%4 != 3; brokerRuns {
				c.resume()
				c.expectReported()
				c.repair("--accept-data-loss")
			} else {
				c.repair("--accept-data-loss")
				c.resume()
			}

			for topic, records := range before {
				if early := c.lost[topic].Within(0, records[len(records)-1].Offset+1); len(early) > 0 {
					t.Errorf("%s: offsets %v were in the table before the copy began, and are lost", topic, early)
				}
			}
			c.expectWhole()
		})
	}
}

func (c *fileCopy) copyInRandomOrder(seed uint64) {
	const moments = 5
	random := rand.New(rand.NewPCG(seed, 0))
	redisMoment := max(random.IntN(moments), random.IntN(moments))
	momentOf := func(name string) int {
		if seed%2 == 0 {
			name = path.Dir(name)
		}
		name = tableID.ReplaceAllString(name, "/")
		return rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(name))))).IntN(moments)
	}

	var inRedisCopy map[string][]*kgo.Record
	for moment := range moments {
		c.copiedTraffic()
		if moment == 2 { // as a merge does, this replaces files
			for topic := range c.sent {
				c.expect(true, "", "tables", "rewrite", topic)
			}
		}
		c.traffic()
		c.expect(true, "no table needs a repair", "tables", "repair", "--dry-run")

		c.copyFiles(func(name string) bool { return inStore(name) && momentOf(name) == moment })
		if moment == redisMoment {
			inRedisCopy = maps.Clone(c.sent)
			c.copyFiles(inRedis)
		}
	}

	for topic, records := range c.sent {
		for _, r := range records[len(inRedisCopy[topic]):] {
			c.afterRedis[r] = true
		}
	}
}

// tableID matches the part of a table's folder that differs from run to run.
var tableID = regexp.MustCompile(`-[^/]*/`)

// expectReported checks that verify and doctor fail for the tables that have lost records.
func (c *fileCopy) expectReported() {
	c.Helper()
	for _, r := range c.repair("--dry-run") {
		if r.NeedsConsent() {
			c.expect(false, "partition 0: the store lacks records: offsets", "tables", "verify", r.Topic)
			c.expect(false, "the store lacks records of partition 0: offsets", "doctor")
		}
	}
}
