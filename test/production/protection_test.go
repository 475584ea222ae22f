package production

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/test/harness"
)

func TestAProtectedTopicSurvivesEveryDeletionAndARewind(t *testing.T) {
	r := startSmallRewindRig(t)
	job := r.topic("years", 1, tierOn, topicconfig.TableRetention+"=-1")
	r.Redis.Do("SAVE")
	r.alter(job.Topic, topicconfig.DeletionProtection+"=true")
	r.requireProtected(job)

	r.awaitBackup("the protection", func(s *recoveryfile.State) bool {
		return slices.ContainsFunc(s.Topics, func(t recoveryfile.Topic) bool { return topicconfig.Protected(t.Configs) })
	})
	r.rewind(true)
	r.requireProtected(job)

	r.alter(job.Topic, topicconfig.DeletionProtection+"=false")
	r.delete(job.Topic)
	r.awaitTables(job.Topic, 0)
}

func (r *rewindRig) requireProtected(job *harness.Job) {
	r.Helper()
	_, err := r.admin().DeleteTopic(r.Context(), job.Topic)
	if !errors.Is(err, kerr.TopicDeletionDisabled) {
		r.Fatalf("DeleteTopics: %v, want TOPIC_DELETION_DISABLED", err)
	}

	trimmed, err := r.admin().DeleteRecords(r.Context(), kadm.Offsets{job.Topic: {0: {At: -1}}})
	r.must(err)
	if !errors.Is(trimmed.Error(), kerr.PolicyViolation) {
		r.Fatalf("DeleteRecords: %v, want POLICY_VIOLATION", trimmed.Error())
	}

	for _, command := range []string{
		"delete", "delete --dry-run", "trim --keep 0", "alter --delete-config " + topicconfig.DeletionProtection,
	} {
		args := strings.Fields("topics " + command + " " + job.Topic + " -b " + r.Seeds()[0])
		out, code := runCommand(r.T, nil, args...)
		if code != 1 || !strings.Contains(out, topicconfig.DeletionProtection) {
			r.Fatalf("topics %s: exit code %d, output %s", command, code, out)
		}
	}
	job.Verify(r.T)
}
