package clients_test

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

func TestJavaShareConsumerUsesEveryAcknowledgement(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a JVM")
	}
	t.Parallel()
	dir, b := harness.Clients(t), harness.Start(t, harness.Options{})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	types := []string{"ACCEPT", "RELEASE", "REJECT", "RENEW"}
	job := &harness.Job{Seeds: []string{b.Addr}, Topic: "queue", Partitions: 2, Value: func(i int) []byte { return []byte(types[i%4]) }}
	job.Create(t)
	job.Produce(t, int64(len(strings.Join(types, ""))))
	job.Options = []kgo.Opt{kgo.ProducerBatchCompression(kgo.ZstdCompression())}
	job.Produce(t, int64(len(strings.Join(types, ""))))
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := admin.AlterShareGroupOffsets(ctx, "queue", kadm.Offsets{"queue": {0: {}, 1: {}}}); err != nil {
		t.Fatal(err)
	}

	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "java", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"-cp", filepath.Join(dir, "java/lib/*"), "java/share/Queue.java", b.Addr, "queue", "12")
	cmd.Stderr, cmd.SysProcAttr = &stderr, harness.EndWithParent()
	const want = "ACCEPT#1 ACCEPT#1 REJECT#1 REJECT#1 RELEASE#1 RELEASE#1 RELEASE#2 RELEASE#2 RENEW#1 RENEW#1 RENEW#1 RENEW#1\n"
	if out, err := cmd.Output(); string(out) != want {
		t.Fatalf("%v\n%s\n%s", err, out, &stderr)
	}
	described, err := admin.DescribeShareGroupOffsets(ctx, "queue")
	if o := described["queue"].Offsets["queue"]; err != nil || o[0].StartOffset != 4 || o[1].StartOffset != 4 {
		t.Errorf("offsets %+v, %v", o, err)
	}
}
