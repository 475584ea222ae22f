package ecosystem_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

const (
	mirroredPartitions = 3
	mirroredRecords    = 300
	mirroredRetention  = "987654321"
)

// pinningPattern makes korvet pin all that it can on the topic shop.pinned.
var pinningPattern = []string{
	"--korvet.topics[0].name=shop.pinned", "--korvet.topics[0].storage-compression-type=zstd",
	"--korvet.topics[0].remote-storage-enabled=true",
}

// smallMirrorMaker fits MirrorMaker to single brokers, and shortens its intervals.
const smallMirrorMaker = `
replication.factor = 1
checkpoints.topic.replication.factor = 1
heartbeats.topic.replication.factor = 1
offset-syncs.topic.replication.factor = 1
config.storage.replication.factor = 1
offset.storage.replication.factor = 1
status.storage.replication.factor = 1
offset.storage.partitions = 1
status.storage.partitions = 1
kafka.plugin.discovery = service_load
korvet.plugin.discovery = service_load
plugin.discovery = service_load
kafka.offset.flush.interval.ms = 1000
korvet.offset.flush.interval.ms = 1000
emit.heartbeats.enabled = false
emit.checkpoints.interval.seconds = 2
sync.group.offsets.interval.seconds = 2
sync.topic.configs.interval.seconds = 2
# Settings are synchronized only for the copies that a refresh has found.
refresh.topics.interval.seconds = 5
`

const bothDirections = `
clusters = kafka, korvet
kafka.bootstrap.servers = kafka:9092
korvet.bootstrap.servers = korvet:9092
kafka->korvet.enabled = true
korvet->kafka.enabled = true
topics = shop.*
sync.group.offsets.enabled = true
offset.lag.max = 0
korvet.exactly.once.source.support = enabled
dedicated.mode.enable.internal.rest = true
`

func TestMirrorMakerCopiesInBothDirections(t *testing.T) {
	m := newMove(t, "shop.", pinningPattern...)
	kafka, korvet := m.from, m.to
	orders := kafka.fillForMirror("orders")
	plain := korvet.fillForMirror("plain")
	pinned := korvet.fillForMirror("pinned")

	m.startMirrorMaker(bothDirections)

	korvet.requireMirrored("kafka.", orders)
	kafka.requireMirrored("korvet.", plain)
	kafka.requireMirrored("korvet.", pinned)

	korvet.restart()
	kafka.produceNumbers(orders, mirroredPartitions, mirroredRecords, 2*mirroredRecords)
	korvet.requireNumbersOnce("kafka."+orders, 2*mirroredRecords)

	const longer = mirroredRetention + "0"
	_, err := korvet.admin.AlterTopicConfigs(korvet.context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new(longer)}}, pinned)
	if err != nil {
		t.Fatal(err)
	}
	kafka.awaitRetention("korvet."+pinned, longer)
}

func TestTheGuideMirrorsTopicsWithKorvetsSettingsToApacheKafka(t *testing.T) {
	m := newMove(t, "shop.")
	kafka, korvet := m.from, m.to
	topics := []string{
		korvet.fillForMirror("stream", "storage.layout=batch", "storage.compression.type=zstd", "segment.bytes=-1",
			"schema.validation=registered", "log.append.timestamp.header=true"),
		korvet.fillForMirror("table", "remote.storage.enable=true", "remote.storage.iceberg.value.format=json",
			"local.retention.ms=1000"),
	}

	guide := readFile(t, filepath.Join("..", "..", "docs", "guides", "leaving.md"))
	_, properties, _ := strings.Cut(guide, "```properties\n# mm2.properties\n")
	properties, _, _ = strings.Cut(properties, "```")
	m.startMirrorMaker(properties)

	for _, topic := range topics {
		kafka.requireMirrored("", topic)
	}
}

func (m *move) startMirrorMaker(properties string) {
	properties = strings.NewReplacer("kafka:9092", m.kafka.addr, "korvet:9092", m.to.broker.Addr).Replace(properties)
	properties += smallMirrorMaker + fmt.Sprintf("listeners = http://127.0.0.1:%d\n", redistest.FreePort(m.t))
	file := filepath.Join(m.t.TempDir(), "mm2.properties")
	if err := os.WriteFile(file, []byte(properties), 0o600); err != nil {
		m.t.Fatal(err)
	}

	args := append(jvm("512m"), "-cp", install(m.t, "mirrormaker"), "org.apache.kafka.connect.mirror.MirrorMaker", file)
	start(m.t, "MirrorMaker", "java", args...)
}

// fillForMirror creates a topic with records. A group of the same name has read all of its first partition.
func (w *world) fillForMirror(name string, settings ...string) string {
	topic := w.createTopic(name, mirroredPartitions, append(settings, "retention.ms="+mirroredRetention)...)
	w.produceNumbers(topic, mirroredPartitions, 0, mirroredRecords)

	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, mirroredRecords/mirroredPartitions, -1)
	w.await("the commit of "+topic, func() error { return w.admin.CommitAllOffsets(w.context(), topic, offsets) })
	return topic
}

// requireMirrored waits for the copy of what fillForMirror has stored. Its name is the source's after a prefix.
func (w *world) requireMirrored(prefix, source string) {
	topic := prefix + source
	w.awaitRetention(topic, mirroredRetention)
	w.requireNumbersOnce(topic, mirroredRecords)
	if got := w.policy(topic); got != fmt.Sprint("delete ", mirroredPartitions) {
		w.t.Errorf("%s has the policy and partitions %s", topic, got)
	}

	w.await("the group of "+topic, func() error {
		committed, err := w.admin.FetchOffsets(w.context(), source)
		// Transaction markers may take offsets in the copy.
		if c, _ := committed.Lookup(topic, 0); c.At < mirroredRecords/mirroredPartitions {
			return fmt.Errorf("it is at %d: %v", c.At, err)
		}
		return nil
	})
}

func (w *world) awaitRetention(topic, want string) {
	w.await("retention.ms="+want+" on "+topic, func() error {
		described, err := w.admin.DescribeTopicConfigs(w.context(), topic)
		if err != nil {
			return err
		}
		for _, c := range described[0].Configs {
			if c.Key == "retention.ms" && c.MaybeValue() != want {
				return fmt.Errorf("it is %s", c.MaybeValue())
			}
		}
		return described[0].Err
	})
}
