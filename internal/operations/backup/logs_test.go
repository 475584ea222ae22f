package backup

import (
	"testing"

	"github.com/korvet-io/korvet/internal/operations/tablecopy"
)

func TestTheNewestVersionWithoutLaterRecordsIsChosen(t *testing.T) {
	type ends = map[int32]int64
	logs := &tableLogs{topicVersion: 2, stable: ends{0: 20, 1: 5}}
	for name, c := range map[string]struct {
		versions []tablecopy.Version
		want     int64
	}{
		"no table":           {nil, 0},
		"copies up to a gap": {[]tablecopy.Version{{Ends: ends{0: 10}}, {Ends: ends{0: 20, 1: 5}}, {Ends: ends{0: 20, 1: 6}}}, 2},
		"a later partition":  {[]tablecopy.Version{{}, {Ends: ends{2: 1}}, {Ends: ends{2: 1}}}, 1},
		"later settings":     {[]tablecopy.Version{{TopicVersion: 1}, {TopicVersion: 2}, {TopicVersion: 3}}, 2},
		"a rewound log":      {[]tablecopy.Version{{Ends: ends{1: 9}}, {Ends: ends{0: 20, 1: 9}}, {Ends: ends{0: 21, 1: 9}}}, 2},
	} {
		for i := range c.versions {
			c.versions[i].Number = int64(i + 1)
		}
		if got := logs.choose(c.versions).Number; got != c.want {
			t.Errorf("%s: version %d, want %d", name, got, c.want)
		}
	}
}
