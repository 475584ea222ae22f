package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// startOrders fills the topics even and odd with the numbers up to 7, one on each day of January 2020.
func startOrders(t *testing.T) shell {
	s, _ := startShell(t, "--korvet.redis.uri="+redistest.Start(t).URI(), "--korvet.broker.rebalance-delay=0")
	for first, topic := range []string{"even", "odd"} {
		var records strings.Builder
		for n := first; n < 8; n += 2 {
			fmt.Fprintf(&records, `{"key":"%d","value":"{\"n\":%[1]d,\"name\":\"M\\u00fcller %[1]d\"}","timestamp":%d}`+"\n",
				n, 1577836800000+n*86400000)
		}
		s.expect(records.String(), "produce --format json -H a=b "+topic, exitOK)
	}
	return s
}

func TestConsumeSelectsAndFormatsRecords(t *testing.T) {
	t.Parallel()
	s := startOrders(t)
	for flags, want := range map[string]string{
		"-e": "01234567", "-e -n 3": "012", "-o 1:3": "2345", "-o :1": "01", "-o 3:end": "67", "-o -2:3": "45",
		"-o 2:99": "4567", "--from-time 2020-01-03 --until-time 2020-01-06": "234", "--until-time 2019-01-01": "",
		"-e --search müller": "", "-e -n 2 -i --search MÜLLER": "01", "-e --filter value.n%3==0&&key>0": "36",
		`-e -n 1 --filter topic=="odd"&&timestamp>"2020-01-05"`: "5",
	} {
		s.prints("consume odd even -f %k "+flags, want)
	}
	s.prints(`consume odd,odd -o 1:2 -f %t/%p/%o,%k{hex},%h{%k=%v},%d{go#DateOnly#}\n`, "odd/0/1,33,a=b,2020-01-04\n")
	s.expect("", "consume odd -o :1 -f json", exitOK, `^\{"topic":"odd".*\}\n$`)
	s.expect("", "consume odd missing -e", exitError, "missing.*no such topic")
	for flags, want := range map[string]string{
		"-o 3:3": "range is empty", "-o 1:x": "range such as", "-o 1:2 -g g": "--group", "-f %s": "template like",
		"--filter n>1": `value\.n`, "--filter key -g g": "--group", "-i": "needs --search",
		"-t odd": "topic as an argument", "--sasl-password x": "did you mean --sasl-password-file",
	} {
		s.expect("", "consume odd "+flags, exitUsage, want)
	}
	s.expect("{\n  \"timestamp\": 1577836800\n}\n", "produce odd --format json", exitOK, "seconds", "produced 1 record")
}

func TestConsumeFollowsSeveralTopics(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	s := startOrders(t)
	r := newHome(t).start("consume", "even", "odd", "-o", "-1", "-f", "%k,", "-b", s.address)
	r.says("6,7,")
	s.expect("x", "produce odd -k a", exitOK)
	r.says("6,7,a,")
	s.expect("x", "produce even -k b", exitOK)
	r.says("6,7,a,b,")
	if out := s.expect("", "consume even odd -g g -e -o -1 -f %k", exitOK); out != "ab" && out != "ba" {
		t.Errorf("the group read %q", out)
	}
	s.prints("consume even odd -g g -e", "")
}

func TestNamesAreCompleted(t *testing.T) {
	t.Parallel()
	s := startOrders(t)
	s.expect("", "groups create billing bill$(date) --topic odd", exitOK)
	for line, want := range map[string]string{
		"consume e": "even\n", "consume even e": "", "topic describe even o": "odd\n", "produce even o": "",
		"topics --topic o": "odd\n", "groups describe b": "billing\n", "consume odd -g b": "billing\n",
		"topics create o --table a": "auto\n", "topics create o": "", "consume -b 127.0.0.1:" + freePort(t) + " e": "",
	} {
		s.prints("__complete "+line, want+":4\n")
	}
}
