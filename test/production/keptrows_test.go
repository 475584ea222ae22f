package production

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/test/harness"
)

func TestATypedTableKeepsItsRowsUntilItsTopicGetsARetention(t *testing.T) {
	r := &historyRig{rewindRig: startRewindRig(t, harness.Profile{})}
	r.job = &harness.Job{
		Seeds: r.Seeds(), Topic: "years", Partitions: 1, Value: func(i int) []byte { return fmt.Appendf(nil, `{"n":%d}`, i) },
	}
	r.job.Create(t, tierOn, "remote.storage.iceberg.value.format=auto")
	r.job.Produce(t, 500)
	r.topicsCommand("create guarded --config deletion.protection.enable=true")

	shortDefault := []kadm.AlterConfig{{Name: "log.retention.ms", Value: new("1000")}}
	altered, err := r.admin().AlterBrokerConfigs(t.Context(), shortDefault)
	r.must(err)
	r.must(altered[0].Err)
	r.awaitHistory(int64(r.job.Records))
	if settings := r.topicsCommand("describe guarded --all"); !strings.Contains(settings, " retention.ms=604800000") {
		t.Errorf("the default has reached a protected topic:\n%s", settings)
	}

	for _, accident := range []string{"retention.ms=1000", "retention.bytes=1000000", "cleanup.policy=compact"} {
		out, err := r.clientCommand("topics alter years --config " + accident)
		if err == nil || !strings.Contains(out, "would delete the table's rows") {
			t.Fatalf("%s: %v, %s", accident, err, out)
		}
	}

	if out := r.topicsCommand("alter years --config retention.ms=2000"); !strings.Contains(out, "of the history") {
		t.Errorf("the command does not say what it deletes: %s", out)
	}
	r.awaitHistory(0)
}
