package production

import (
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// rewindWithoutStore starts the broker again after an unnoticed rewind, while the store fails. The result ends that
// outage, and waits until Redis has caught up.
func (r *rewindRig) rewindWithoutStore() (catchUp func()) {
	b := r.Brokers[0]
	b.Kill9()
	hidden := r.tier + "/korvet"
	r.must(os.Rename(hidden, hidden+".away"))
	r.must(os.Symlink(hidden, hidden)) // a loop, which fails every request
	r.restartRedisUnnoticed()
	b.Restart()

	awaitLog := func(text string) {
		redistest.Eventually(r.T, text, func() bool { return strings.Contains(b.Logs(), text) })
	}
	return func() {
		// The broker logs a comparison only after one has failed, and the first may still be retrying its requests.
		awaitLog("cannot check whether")

		// One rename ends the outage. If the loop were removed first, the store would be empty for a moment.
		r.must(os.Symlink(hidden+".away", hidden+".back"))
		r.must(os.Rename(hidden+".back", hidden))
		awaitLog("has been compared")
	}
}

func (r *rewindRig) commit(group, topic string, offset int64) {
	client := manualClient(r.T, r.Seeds())
	redistest.Eventually(r.T, "a commit", func() bool { return commitOffset(r.T, client, group, topic, offset) == nil })
}

func TestChangesAfterARewindOutliveTheRestore(t *testing.T) {
	r := startSmallRewindRig(t, quickBackup)
	setDefault := func(value string) {
		_, err := r.admin().AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "log.retention.ms", Value: &value}})
		r.must(err)
	}
	r.topic("changed", 1)
	r.topic("idle", 1)
	r.commit("g", "changed", 1)
	r.commit("g", "idle", 1)
	r.Redis.Do("SAVE")

	r.alter("changed", "max.message.bytes=2000000")
	r.alter("changed", "retention.ms=-1")
	setDefault("7000000")
	_, writes, _ := strings.Cut(r.Redis.Text("HGET", "korvet:configs", ":rev"), ":")
	ahead := "9000000000000000:" + writes // as from a clock that is far ahead
	r.Redis.Do("HSET", "korvet:configs", ":rev", ahead, "group:g", `{"consumer.session.timeout.ms":"50000"}`)
	r.commit("g", "changed", 40)
	r.commit("g", "idle", 40)
	r.awaitBackup("the last changes", func(s *recoveryfile.State) bool {
		committed := len(s.Groups) == 1 && len(s.Groups[0].Offsets) == 2 && s.Groups[0].Offsets[1].Offset == 40
		return committed && s.Revisions[recoveryfile.Configs] == ahead && s.Topics[0].Version == 3
	})

	catchUp := r.rewindWithoutStore()
	r.alter("changed", "max.message.bytes=3000000")
	setDefault("8000000")
	r.commit("g", "changed", 20)
	catchUp()

	for _, c := range [][3]string{
		{"changed", "max.message.bytes", "3000000"}, {"changed", "retention.ms", "-1"}, {"idle", "retention.ms", "8000000"},
	} {
		if got := r.setting(c[0], c[1]); got != c[2] {
			t.Errorf("%s of topic %s is %s, want %s", c[1], c[0], got, c[2])
		}
	}
	offsets, err := r.admin().FetchOffsets(t.Context(), "g")
	if err != nil || offsets["changed"][0].At != 20 || offsets["idle"][0].At != 40 {
		t.Errorf("the group has %v, %v; want 20 and 40", offsets, err)
	}
	if entry := r.Redis.Text("HGET", "korvet:topics", "changed"); strings.Contains(entry, "unchecked") {
		t.Errorf("the topic is still %s", entry)
	}
}

func TestACommitAfterTheBackupOutlivesARewindInItsCoordinator(t *testing.T) {
	r := startSmallRewindRig(t)
	r.topic("t", 1)
	r.commit("g", "t", 1)
	r.Redis.Do("SAVE")
	r.commit("g", "t", 10)
	r.Brokers[0].Stop() // writes a backup
	r.Brokers[0].Restart()
	r.topic("last", 1)
	r.awaitBackupOf("last")
	r.commit("g", "t", 20)

	r.rewind(false)
	admin := r.admin()
	redistest.Eventually(t, "the last commit", func() bool {
		offsets, err := admin.FetchOffsets(t.Context(), "g")
		return err == nil && offsets["t"][0].At == 20
	})
}
