package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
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

func TestProduceSaysThatItMayNotLookForAKey(t *testing.T) {
	t.Parallel()
	redis := "--korvet.redis.uri=" + redistest.Start(t).URI()
	for _, user := range []string{"admin", "writer"} {
		shell{t: t}.expect("a-password", "users create --password-stdin "+user+" "+redis, exitOK)
	}
	s, _ := startShell(t, redis, "--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled",
		"--korvet.broker.super-users=User:admin")
	as := " --sasl-password-file " + securitytest.WriteFile(t, "a-password") + " --sasl-username "
	grant := "acls add --allow-principal User:writer --topic users" + as + "admin --operation "
	s.expect("", "topics create users -p 2 -c cleanup.policy=compact"+as+"admin", exitOK)

	s.expect("", grant+"write", exitOK)
	s.expect("a:1", "produce users -K : -p -1"+as+"writer", exitOK, "^produced 1")
	s.expect("a:2", "produce users -K :"+as+"writer", exitOK, "cannot read the topic's settings", "produced 1")

	s.expect("", grant+"DescribeConfigs", exitOK)
	s.expect("a:", "produce users -K : -Z"+as+"writer", exitOK, "partitions failed: .*AUTHORIZATION", "produced 1")
}
