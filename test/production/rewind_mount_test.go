package production

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

// unmount leaves an empty directory in the store's place. The result brings the store back, and fails if anything was
// written that a mount would hide.
func (r *rewindRig) unmount() (mount func()) {
	away := filepath.Join(r.TempDir(), "away")
	r.must(os.Rename(r.tier, away))
	r.must(os.Mkdir(r.tier, 0o700))
	return func() {
		r.must(os.Remove(r.tier))
		r.must(os.Rename(away, r.tier))
	}
}

func (r *rewindRig) label() string {
	return r.tier + "/korvet/_cluster/" + r.Redis.Text("HGET", "korvet:meta", "cluster_id")
}

func TestAStoreThatIsMountedLateIsComparedWithRedis(t *testing.T) {
	for name, labelled := range map[string]bool{"labelled": true, "from an earlier release": false} {
		t.Run(name, func(t *testing.T) {
			r := startSmallRewindRig(t)
			b := r.Brokers[0]
			const lag = "remote.storage.iceberg.target.lag.ms=1000"
			copied := func(topic string) *harness.Job {
				job := r.topic(topic, 1, tierOn, lag)
				awaitPage(t, b, "/iceberg/v1/namespaces/korvet/tables/"+topic, `"total-records":"50"`, true)
				return job
			}
			known := copied("known")
			r.Redis.Do("SAVE")
			forgotten := copied("forgotten")

			b.Kill9()
			r.Redis.Restart()
			if !labelled {
				r.Redis.Do("HDEL", "korvet:meta", "store_label")
				r.must(os.RemoveAll(r.label()))
			}
			mount := r.unmount()
			r.expectWaitForStore(b)
			awaitLog(t, b, "lacks this cluster's data")

			mount()
			b.AwaitReady()
			r.continues(known, forgotten)
		})
	}
}

func TestAStoreThatVanishesIsNotUsedUntilTheOperatorGivesItUp(t *testing.T) {
	r := startSmallRewindRig(t)
	r.topic("before", 1)
	r.awaitBackupOf("before")

	r.unmount()
	r.topic("after", 1, tierOn)
	awaitLog(t, r.Brokers[0], r.label())
	doctor := slices.Concat([]string{"doctor", "--korvet.http.port=0", "--bootstrap-server", r.Seeds()[0]}, r.Settings)
	found, err := exec.CommandContext(t.Context(), harness.Binary(t), doctor...).CombinedOutput()
	if err == nil || !strings.Contains(string(found), r.label()) {
		t.Errorf("doctor ends with %v:\n%s", err, found)
	}

	r.must(os.Mkdir(r.tier+"/korvet", 0o700)) // fails if the broker has written there
	r.must(os.Mkdir(filepath.Dir(r.label()), 0o700))
	r.must(os.WriteFile(r.label(), nil, 0o600))
	r.awaitBackupOf("after")
}
