package schemastore

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// snapshots makes a server keep, over a restart, exactly what was synced.
type snapshots struct {
	redis   *redistest.Server
	failure error
}

func (s *snapshots) Timeline(context.Context) (string, error) { return "", nil }

func (s *snapshots) Sync(context.Context) error {
	if s.failure == nil {
		s.redis.Do("SAVE")
	}
	return s.failure
}

func TestASchemaIsOnDiskBeforeItsIDIsGivenOut(t *testing.T) {
	for name, failure := range map[string]error{"at once": nil, "after a failed sync": errors.New("the disk stalls")} {
		t.Run(name, func(t *testing.T) {
			disk := &snapshots{redistest.Start(t), failure}
			options := redisconn.Options{Network: "tcp", Address: disk.redis.Addr(), DialTimeout: patience, Managed: disk}
			client := must(redisconn.NewClient(options, patience))
			defer client.Close()
			s := New(client, Options{Namespace: "korvet", Timeout: patience, Log: slog.New(slog.DiscardHandler)})

			_, err := add(t, s, "Order", "long")
			if errors.Is(err, metadata.ErrUnavailable) != (failure != nil) {
				t.Fatalf("got %v", err)
			}
			if failure != nil { // The retry finds the schema, and changes nothing.
				disk.failure = nil
				must(must(s.Current(t.Context())), s.Persist(t.Context()))
			}

			disk.redis.Restart()
			if versions := must(open(t, disk.redis, nil).Current(t.Context())).Versions("Order"); len(versions) != 1 {
				t.Errorf("the subject has the versions %v", versions)
			}
		})
	}
}
