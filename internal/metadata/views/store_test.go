package views

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func newStore(t *testing.T, redis *redistest.Server) *Store {
	t.Helper()
	client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{redis.Addr()}, DisableCache: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return NewStore(client, Options{Namespace: "ns", Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)})
}

func put(t *testing.T, s *Store, added ...*View) error {
	return s.Update(t.Context(), func(all Set) error {
		for _, v := range added {
			all[v.Name] = v
		}
		return nil
	})
}

func current(t *testing.T, s *Store) Set {
	t.Helper()
	all, err := s.Current(t.Context())
	check(t, err)
	return all
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestAnotherStoreSeesEachChange(t *testing.T) {
	redis := redistest.Start(t)
	a, b := newStore(t, redis), newStore(t, redis)
	v := &View{
		Name: "v", Dialect: DuckDB, Query: "FROM t", Uses: []string{"t"},
		Owner:           Owner{Name: []byte("a\xff"), Address: netip.MustParseAddr("::1")},
		Materialization: &Materialization{ID: "id", RefreshMs: 5, Result: &Result{Columns: []Column{{"n", "long"}}}},
	}

	check(t, put(t, a, v))
	if got := current(t, b); !reflect.DeepEqual(got, Set{"v": v}) {
		t.Errorf("after the creation: %+v", got)
	}

	check(t, a.Update(t.Context(), func(all Set) error { clear(all); return nil }))
	if got := current(t, b); len(got) > 0 {
		t.Errorf("after the deletion: %+v", got)
	}
}

func TestUpdatesOfDifferentViewsConflict(t *testing.T) {
	redis := redistest.Start(t)
	a, b := newStore(t, redis), newStore(t, redis)
	check(t, put(t, a, &View{Name: "base"}))

	// While a drops the unused view, b defines one that uses it.
	inUse, calls := errors.New("in use"), 0
	err := a.Update(t.Context(), func(all Set) error {
		calls++
		if calls == 1 {
			check(t, put(t, b, &View{Name: "top", Uses: []string{"base"}}))
		}
		if len(all.Derived("base")) > 0 {
			return inUse
		}
		delete(all, "base")
		return nil
	})

	if names := current(t, a).Names(); !errors.Is(err, inUse) || !slices.Equal(names, []string{"base", "top"}) {
		t.Errorf("%v after %d calls, with the views %v", err, calls, names)
	}
}

func TestTheNumberOfViewsIsLimited(t *testing.T) {
	s := newStore(t, redistest.Start(t))
	var most []*View
	for i := range maxViews {
		most = append(most, &View{Name: fmt.Sprint("v", i)})
	}
	check(t, put(t, s, most...))

	if err := put(t, s, &View{Name: "more"}); !errors.Is(err, ErrTooMany) || len(current(t, s)) != maxViews {
		t.Errorf("one more: %v", err)
	}
	check(t, put(t, s, &View{Name: "v0", Query: "replaced"}))
}

func TestTheTextOfAllViewsIsLimited(t *testing.T) {
	s := newStore(t, redistest.Start(t))
	half := strings.Repeat("x", maxBytes/2)
	check(t, put(t, s, &View{Name: "a", Query: half}))

	if err := put(t, s, &View{Name: "b", Query: half}); !errors.Is(err, ErrTooMany) {
		t.Errorf("a second half: %v", err)
	}
	check(t, put(t, s, &View{Name: "a"}, &View{Name: "b", Query: half}))
}

func TestADamagedDefinitionIsReported(t *testing.T) {
	redis := redistest.Start(t)
	redis.Do("HSET", "ns:views", "v", "{")
	if _, err := newStore(t, redis).Current(t.Context()); !errors.Is(err, metadata.ErrInvalidHash) {
		t.Errorf("got %v", err)
	}
}

func TestReportsAreAddedAndForgotten(t *testing.T) {
	s := newStore(t, redistest.Start(t))
	check(t, s.Report(t.Context(), Reports{Statuses: map[string]Status{"a": {Rows: 1}}, Excused: map[int32]string{7: "boot"}}))
	check(t, s.Report(t.Context(), Reports{Statuses: map[string]Status{"b": {Rows: 2}}}))
	check(t, s.ForgetStatuses(t.Context(), "a"))

	got, err := s.Reports(t.Context())
	want := Reports{Statuses: map[string]Status{"b": {Rows: 2}}, Excused: map[int32]string{7: "boot"}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestARequestOutlastsTheLossOfItsHash(t *testing.T) {
	for _, failure := range []error{nil, errors.New("no such column")} {
		redis := redistest.Start(t)
		caller, refresher := newStore(t, redis), newStore(t, redis)
		outcome := make(chan error, 1)
		go func() { outcome <- caller.AwaitRefresh(t.Context(), "v", func() {}) }()

		var open []Request
		isOpen := func() bool {
			all, err := refresher.Requests(t.Context())
			open = all["v"]
			return err == nil && len(open) == 1
		}
		redistest.Eventually(t, "the request", isOpen)
		redis.Do("DEL", "ns:views:requests")
		redistest.Eventually(t, "the request to return", isOpen)
		check(t, refresher.Answer(t.Context(), open, failure))

		var want error
		if failure != nil {
			want = &RefreshError{View: "v", Cause: failure.Error()}
		}
		if got := <-outcome; !reflect.DeepEqual(got, want) || redis.Text("EXISTS", "ns:views:requests") != "0" {
			t.Errorf("got %v, want %v and no request left", got, want)
		}
	}
}
