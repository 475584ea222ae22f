package redisconn

import (
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

func TestSlotAgreesWithRedis(t *testing.T) {
	s := redistest.Start(t, "--cluster-enabled", "yes")
	for _, key := range []string{
		"", "123456789", "a{b}c", "a{}{b}", "a{{b}}", "a{b", "}a{", "\xff\x00é",
		"korvet:storage:leader:{korvet:storage:local:t:0}",
	} {
		if got, want := strconv.Itoa(Slot(key)), s.Text("CLUSTER", "KEYSLOT", key); got != want {
			t.Errorf("%q is in slot %s, want %s", key, got, want)
		}
	}
}

func TestNumericTagsReachEverySlot(t *testing.T) {
	reached := make([]bool, Slots)
	for n := range keySearch {
		reached[Slot(strconv.Itoa(n))] = true
	}
	if slot := slices.Index(reached, false); slot >= 0 {
		t.Errorf("no tag for slot %d", slot)
	}
}

// twoRanges has a node without a host, and a replica whose address is unknown.
const twoRanges = "*2\r\n*3\r\n:9\r\n:16383\r\n*2\r\n+::1\r\n:2\r\n" +
	"*4\r\n:0\r\n:8\r\n*2\r\n$-1\r\n:1\r\n*2\r\n+?\r\n:3\r\n"

func parseSlotsText(text string) (clusterView, error) {
	v, _ := resp.NewReader(strings.NewReader(text)).Value()
	return parseClusterView("seed:7", "cluster_current_epoch:5\r\ncluster_my_epoch:4\r\n", v)
}

func TestClusterViewCompletesAddressesAndOrdersByEpoch(t *testing.T) {
	v, err := parseSlotsText(twoRanges)
	if err != nil || !slices.Equal(v.slots, []slotRange{{0, 8, "seed:1"}, {9, 16383, "[::1]:2"}}) || len(v.nodes) != 2 {
		t.Errorf("%+v, %v", v, err)
	}
	if isolated, promoted := (clusterView{currentEpoch: 4, ownEpoch: 4}),
		(clusterView{currentEpoch: 5, ownEpoch: 5}); compareViews(v, isolated) <= 0 || compareViews(v, promoted) >= 0 {
		t.Error("wrong order of views")
	}
}

func FuzzClusterView(f *testing.F) {
	f.Add(twoRanges)
	f.Fuzz(func(t *testing.T, text string) {
		v, _ := parseSlotsText(text)
		for _, r := range v.slots {
			if r.first < 0 || r.last >= Slots || !slices.Contains(v.nodes, r.primary) {
				t.Errorf("range %+v among nodes %v", r, v.nodes)
			}
		}
	})
}

func TestSentinelWithTheHighestEpochNamesThePrimary(t *testing.T) {
	a, b := redistest.Start(t).Addr(), redistest.Start(t).Addr()
	topology, _ := Discover(Options{Network: "tcp", Address: a, DialTimeout: time.Second},
		slog.New(slog.DiscardHandler))
	defer topology.Close()
	w, now := &sentinelWatcher{topology: topology, latest: map[string]sentinelReport{}}, time.Now()
	report := func(sentinel, primary string, epoch int64, want, why string) {
		t.Helper()
		w.latest[sentinel] = sentinelReport{at: now, primary: primary, configEpoch: epoch}
		w.choose(now)
		got := ""
		if e := topology.Owner("key"); e != nil {
			got = e.Address()
		}
		if got != want {
			t.Errorf("%s: primary %q, want %q", why, got, want)
		}
	}
	report("1", a, 1, a, "first report")
	w.pausedUntil = now.Add(promotionPause)
	report("1", a, 1, "", "a successor was selected")
	now = now.Add(promotionPause)
	report("1", a, 1, a, "the promotion did not happen")
	w.pausedUntil = now.Add(promotionPause)
	report("2", b, 2, b, "promotion")
	report("1", a, 1, b, "a Sentinel lags behind")
	now = now.Add(reportTTL)
	report("1", a, 0, a, "the Sentinels were recreated")
}

func TestStandbyKeyNeedsTheClustersAgreement(t *testing.T) {
	low, high := &Endpoint{opts: Options{Address: "low"}}, &Endpoint{opts: Options{Address: "high"}}
	topology := &Topology{}
	topology.routes.Store(&routes{primaries: []*Endpoint{low, high}})
	w := &clusterWatcher{
		topology: topology, view: clusterView{slots: []slotRange{{0, 8191, "low"}, {8192, 16383, "high"}}},
	}
	topology.setPrimaries([]string{"low", "high"}, w.view.slots)
	for i, step := range []struct {
		unreachable bool
		failedSlots int
		want        string // for "a", which is on high as the tags 0 and 1 are
	}{{true, 0, "a"}, {true, 0, "a"}, {true, 8192, "a"}, {true, 8192, "a:{2}"}, {false, 8192, "a"}} {
		high.failing.Store(step.unreachable)
		w.view.failedSlots = step.failedSlots
		w.noteFailed(time.Unix(int64(i)*60, 0))
		if a, b := topology.KeyOrStandby("a"), topology.KeyOrStandby("b"); a != step.want || b != "b" {
			t.Errorf("step %d: keys %s and %s, want %s and b", i, a, b, step.want)
		}
	}
}
