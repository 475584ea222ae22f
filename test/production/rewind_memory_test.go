package production

import (
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func startWithoutStore(t *testing.T) *rewindRig {
	return startSmallRewindRig(t, "--korvet.storage.remote.path=")
}

func TestATopicInTheRecoveryFileKeepsTheRecordsThatItsBrokerRemembers(t *testing.T) {
	r := startSmallRewindRig(t)
	r.Redis.Do("SAVE")
	changelog := r.topic("changelog", 3)
	r.awaitBackupOf("changelog")

	r.rewind(false)
	r.continues(changelog)
}

func TestATopicThatOnlyTheBrokerRemembersOutlivesARewind(t *testing.T) {
	r := startWithoutStore(t)
	r.Redis.Do("SAVE")
	changelog := r.topic("changelog", 3, "cleanup.policy=compact")
	r.topic("deleted", 1)
	r.delete("deleted")

	r.rewind(false)
	r.continues(changelog)
	r.topic("later", 1)
	r.Brokers[0].Restart()

	r.continues(changelog)
	topics, err := r.admin().ListTopics(t.Context())
	r.must(err)
	if policy := r.setting("changelog", "cleanup.policy"); policy != "compact" || topics.Has("deleted") {
		t.Errorf("the changelog has the policy %s, and the topics are %v", policy, topics.Names())
	}
}

func TestFlushingARedisWithoutAStoreRemovesItsTopics(t *testing.T) {
	r := startWithoutStore(t)
	r.topic("flushed", 1)

	r.Redis.Do("FLUSHALL")
	admin := r.admin()
	redistest.Eventually(t, "the name is free", func() bool {
		_, err := admin.CreateTopic(t.Context(), 1, 1, nil, "flushed")
		return err == nil
	})
}
