package redisconn

import (
	"errors"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func durableClient(t *testing.T, s *redistest.Server, minReplicas int) rueidis.Client {
	t.Helper()
	o := Options{
		Network: "tcp", Address: s.Addr(), DialTimeout: 5 * time.Second,
		Durability: Durability{Namespace: "korvet", Replicas: 2, MinReplicas: minReplicas},
	}
	c, err := NewClient(o, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestDurablyNeedsTheMinimumOfReplicas(t *testing.T) {
	t.Parallel()
	primary := redistest.Start(t)
	replica := primary.Replica()
	increment := func(c rueidis.Client) error {
		return Durably(t.Context(), c, "n", func() error {
			return c.Do(t.Context(), c.B().Incr().Key("n").Build()).Error()
		})
	}
	if err := increment(durableClient(t, primary, 1)); err != nil || replica.Text("GET", "n") != "1" {
		t.Errorf("with enough replicas: %v", err)
	}
	if err := increment(durableClient(t, primary, 2)); !errors.Is(err, ErrNotDurable) ||
		primary.Text("GET", "n") != "1" {
		t.Errorf("with too few: %v, and the counter is %s", err, primary.Text("GET", "n"))
	}
}

func TestDurablyRejectsAConfirmationFromAnotherServer(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	if err := Durably(t.Context(), durableClient(t, s, 0), "n", func() error {
		s.Restart()
		return nil
	}); !errors.Is(err, ErrNotDurable) {
		t.Errorf("after a restart: %v", err)
	}
}
