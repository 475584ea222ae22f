package metadata

import (
	"context"
	"errors"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestAProtectionThatReturnsFromTheStoreStopsADeletion(t *testing.T) {
	redis := redistest.Start(t)
	other := open(t, redis, options(t, 1))
	topic := create(t, other, "t")
	opt := options(t, 2)
	opt.AwaitCatchUp = func(ctx context.Context, _ string) error {
		_, err := other.Topics.Alter(ctx, topic, 3, map[string]string{topicconfig.DeletionProtection: "true"})
		return err
	}
	s := open(t, redis, opt)

	if err := s.Topics.Delete(t.Context(), topic); !errors.Is(err, topicconfig.ErrProtected) {
		t.Errorf("delete: %v, want ErrProtected", err)
	}
	if err := s.Topics.DeleteAgain(t.Context(), topic); err != nil {
		t.Errorf("repeat a forgotten deletion: %v", err)
	}
}

func TestHistoryIsNotDeletedWhileItsProtectionIsUnknown(t *testing.T) {
	opt := options(t, 1)
	opt.Schema, _ = topicconfig.New(topicconfig.Options{RemoteStorage: true})
	opt.CaughtUp = func() bool { return false }
	s := open(t, redistest.Start(t), opt)

	for name, c := range map[string]struct {
		configs map[string]string
		want    error
	}{
		"history": {map[string]string{topicconfig.TableRetention: "-1"}, ErrProtectionUnknown},
		"lifted":  {map[string]string{topicconfig.TableRetention: "-1", topicconfig.DeletionProtection: "false"}, nil},
		"plain":   {map[string]string{}, nil},
	} {
		c.configs["remote.storage.enable"] = "true"
		topic, err := s.Topics.Create(t.Context(), name, 1, c.configs)
		if err != nil {
			t.Fatal(err)
		}

		if err := s.Topics.Delete(t.Context(), topic); !errors.Is(err, c.want) {
			t.Errorf("delete %s: %v, want %v", name, err, c.want)
		}
	}
}
