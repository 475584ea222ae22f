package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestProduceFindsTheKeysOfACompactedTopic(t *testing.T) {
	t.Parallel()
	s, _ := startShell(t, "--korvet.redis.uri="+redistest.Start(t).URI())
	s.expect("", "topics create users empty -p 6 -c cleanup.policy=compact", exitOK)
	s.expect("", "topics create events -p 6", exitOK)
	const replay = `{"topic":"failed","partition":0,"key":"a","value":"replayed"}`

	s.expect("a:1\nb:1\n", "produce users -K : -p 1", exitOK)
	s.expect("b:2\n", "produce users -K : -p 5", exitOK)
	s.expect("a:2\nb:\n", "produce users -K : --tombstones", exitOK, "^produced 2 records")
	s.expect("a:1\n", "produce events -K : -p 1", exitOK)

	for topic, want := range map[string]string{
		"users":  "1:a=1 1:a=2 1:a=replayed 1:b= 1:b=1 5:b= 5:b=2",
		"events": "0:a=replayed 1:a=1",
		"empty":  "0:a=replayed",
	} {
		s.expect(replay, "produce --format json "+topic, exitOK)
		got := strings.Fields(s.expect("", `consume -e -f %p:%k=%v\n `+topic, exitOK))
		slices.Sort(got)
		if strings.Join(got, " ") != want {
			t.Errorf("%s has %v, want %s", topic, got, want)
		}
	}
}
