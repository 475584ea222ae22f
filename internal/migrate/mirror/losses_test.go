package mirror_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func startTiered(t *testing.T) *cluster {
	return start(t, fastTicks, "--korvet.storage.remote.path=file://"+t.TempDir())
}

func expectLine(t *testing.T, lines []string, want string) {
	t.Helper()
	if !slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, want) }) {
		t.Errorf("%q is not in %q", want, lines)
	}
}

func TestATableWithoutATimeLimitInheritsNoOtherLimit(t *testing.T) {
	parallel(t)
	p := pair{t, start(t), startTiered(t)}
	limits := map[string]string{"new": "-1", "existing": "-1", "chosen": "5000000"}
	for topic := range limits {
		p.from.create(topic, 1, "retention.bytes=1000000")
	}
	check(t, p.catchUp(p.options("existing")))
	o := p.options("chosen")
	o.Configs = configs("retention.bytes=5000000")
	check(t, p.catchUp(o))

	o = p.options("*")
	o.Configs = configs("remote.storage.enable=true", "retention.ms=-1")
	check(t, p.catchUp(o))
	check(t, p.from.alter("new", "cleanup.policy", "compact"))
	_, err := p.cutover("*")
	check(t, err)

	for topic, want := range limits {
		limit, policy := p.to.setting(topic, "retention.bytes"), p.to.setting(topic, "cleanup.policy")
		if limit != want || policy != "delete" {
			t.Errorf("topic %s has retention.bytes=%s and cleanup.policy=%s, want %s and delete", topic, limit, policy, want)
		}
	}
}

func TestInheritedLimitsOfAMirrorWithItsOwnRetentionAreNamed(t *testing.T) {
	parallel(t)
	p := startPair(t)
	p.from.create("t", 1, "retention.bytes=1000000", "cleanup.policy=compact,delete")
	var notices []string
	o := p.options("t")
	o.Configs = configs("retention.ms=31536000000")
	o.OnNotice = func(text string) { notices = append(notices, text) }

	plan, err := p.open(o).Plan(bounded(t))
	check(t, err)
	check(t, p.catchUp(o))
	for _, lines := range [][]string{plan.Notes, notices} {
		expectLine(t, lines, "--config retention.bytes=-1 keeps them")
		expectLine(t, lines, "--config cleanup.policy=delete keeps them")
	}
}

func TestARetentionThatACompactedMirrorIgnoresIsNamed(t *testing.T) {
	parallel(t)
	p := startPair(t)
	p.from.create("existing", 1, "cleanup.policy=compact")
	p.from.create("new", 1, "cleanup.policy=compact")
	p.from.create("plain", 1)
	check(t, p.catchUp(p.options("existing")))

	var notices []string
	o := p.options("*")
	o.Configs = configs("retention.ms=86400000")
	o.OnNotice = func(text string) { notices = append(notices, text) }
	plan, err := p.open(o).Plan(bounded(t))
	check(t, err)
	check(t, p.catchUp(o))

	const idle = ": retention.ms would have no effect, because the topic is only compacted"
	for _, lines := range [][]string{plan.Notes, notices} {
		expectLine(t, lines, "topic existing"+idle)
		expectLine(t, lines, "topic new"+idle)
		if all := strings.Join(lines, "\n"); strings.Contains(all, "topic plain"+idle) {
			t.Errorf("the retention of a topic that is not compacted is called idle:\n%s", all)
		}
	}
}

func TestAMoveNamesTheHistoryThatItLeaves(t *testing.T) {
	parallel(t)
	p := pair{t, startTiered(t), start(t)}
	p.from.create("t", 1, "remote.storage.enable=true", "retention.ms=1", "remote.storage.iceberg.retention.ms=-1")
	p.from.fill("t", 1, 20)
	const want = "topic t: its table's history is not copied, so deleting the topic loses about 20 rows"
	m := p.open(p.options("t"))
	await(t, "the records to become history", func() error {
		if left := m.HistoryLeft(t.Context()); len(left) != 1 || !strings.HasPrefix(left[0], want) {
			return fmt.Errorf("the move leaves %q", left)
		}
		return nil
	})

	plan, err := m.Plan(bounded(t))
	check(t, err)
	expectLine(t, plan.NotMoved, want)

	check(t, p.catchUp(p.options("t")))
	result, err := p.cutover("t")
	check(t, err)
	expectLine(t, result.NotMoved, want)
}
