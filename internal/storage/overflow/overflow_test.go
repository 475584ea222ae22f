package overflow

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// cluster is a Redis of 1,000 bytes. A topic's first letter says what it is: m may overflow, t is tiered, k is kept.
type cluster struct {
	topics       []*metadata.Topic
	snapshot     pressure.Snapshot
	measurements int
	altered      []string
}

func newCluster(other int64, sizes string) *cluster {
	c := &cluster{snapshot: pressure.Snapshot{Usage: pressure.Usage{Used: other, Limit: 1000}}}
	for field := range strings.FieldsSeq(sizes) {
		t := &metadata.Topic{Name: field}
		t.Config.MayOverflow, t.Config.RemoteStorage = field[0] == 'm', field[0] == 't'
		var size int64
		_, _ = fmt.Sscan(field[1:], &size)
		c.topics = append(c.topics, t)
		c.snapshot.Topics = append(c.snapshot.Topics, pressure.Topic{Name: field, Bytes: size})
		c.snapshot.Used += size
	}
	return c
}

func (c *cluster) All() []*metadata.Topic { return c.topics }

func (c *cluster) Alter(
	_ context.Context, t *metadata.Topic, _ int32, configs map[string]string,
) (*metadata.Topic, error) {
	if topicconfig.Overflowed(configs) {
		c.altered, t.Config = append(c.altered, t.Name), topicconfig.Effective{RemoteStorage: true}
	}
	return t, nil
}

func (c *cluster) Usages() []pressure.Usage { return []pressure.Usage{c.snapshot.Usage} }

func (c *cluster) Measure(context.Context, string) (*pressure.Snapshot, error) {
	c.measurements++
	return &c.snapshot, nil
}

func (c *cluster) watcher() *Watcher {
	return &Watcher{
		HighWater: 60, Topics: c, Memory: c, Overflowed: func(string) {},
		Log: slog.New(slog.DiscardHandler),
	}
}

func TestTheLargestTopicsOverflow(t *testing.T) {
	for name, c := range map[string]struct {
		other                int64
		sizes, first, second string // the topics that have overflowed after one check and after two
	}{
		"below the mark":            {0, "m590", "", ""},
		"one large topic":           {0, "m20 m600 m30", "m600", "m600"},
		"many topics":               {0, "m90 m95 m80 m85 m99 m70 m75 m60", "m99 m95", "m99 m95"},
		"the tier can free enough":  {10, "t500 m300", "", ""},
		"beside a kept topic":       {0, "k600 m100 m10", "m100", "m100"},
		"too little to help":        {0, "k700 m30", "", ""},
		"little, but Redis is full": {0, "k900 m30", "m30", "m30"},
		"other keys need two looks": {400, "m250", "", "m250"},
	} {
		cluster := newCluster(c.other, c.sizes)
		w := cluster.watcher()
		for _, want := range []string{c.first, c.second} {
			err := w.check(t.Context(), cluster.snapshot.Usage)
			if got := strings.Join(cluster.altered, " "); err != nil || got != want {
				t.Errorf("%s: %q overflowed, want %q; error %v", name, got, want, err)
			}
		}
	}
}

func TestTopicsMakeRoomForATransactionThatFillsRedis(t *testing.T) {
	cluster := newCluster(0, "t550 m360")
	cluster.snapshot.Topics[0].Held = 540
	w := cluster.watcher()
	for range 2 {
		if err := w.check(t.Context(), cluster.snapshot.Usage); err != nil {
			t.Fatal(err)
		}
	}
	if got := strings.Join(cluster.altered, " "); got != "m360" {
		t.Errorf("%q overflowed", got)
	}
}
