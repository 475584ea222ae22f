package kafkaadmin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

// FollowJob is ReadReport for a reportwire.Job, which takes as long as it needs. It calls progress with each state that
// the broker reports meanwhile.
func FollowJob[P any](ctx context.Context, client *kgo.Client, name string, result any, progress func(P)) error {
	resp, broker, err := askSeeds(ctx, client, reportwire.Request(name).RequestWith)
	if err != nil {
		return err
	}

	for {
		var job reportwire.Job
		if err := decodeReport(resp, name, &job); err != nil {
			return err
		}
		if job.Result != nil {
			return decodeJSON(job.Result, result)
		}

		if job.Progress != nil {
			var state P
			if err := decodeJSON(job.Progress, &state); err != nil {
				return err
			}
			progress(state)
		}

		resp, err = reportwire.Request(name).RequestWith(ctx, broker)
		if err != nil {
			return fmt.Errorf("wait for the broker: %w", err)
		}
	}
}

// ChangeRewrite begins or cancels the rewrite of a topic's table, and decodes its status into result.
func ChangeRewrite(ctx context.Context, client *kgo.Client, topic string, cancel bool, result any) error {
	resp, _, err := askSeeds(ctx, client, reportwire.RewriteRequest(topic, cancel).RequestWith)
	if err != nil {
		return err
	}
	if len(resp.Resources) != 1 {
		return errors.New("ask the broker: the response has no result")
	}

	r := &resp.Resources[0]
	if err := commandError(r.ErrorCode, r.ErrorMessage); err != nil {
		return err
	}
	if r.ErrorMessage == nil {
		return ErrNoReport
	}
	return decodeJSON([]byte(*r.ErrorMessage), result)
}

// Upgrade raises the storage format. The broker waits for the other brokers for at most timeout.
func Upgrade(ctx context.Context, client *kgo.Client, format int, timeout time.Duration) error {
	resp, _, err := askSeeds(ctx, client, reportwire.UpgradeRequest(format, timeout).RequestWith)
	if err != nil {
		return err
	}

	err = commandError(resp.ErrorCode, resp.ErrorMessage)
	for _, r := range resp.Results {
		err = errors.Join(err, commandError(r.ErrorCode, r.ErrorMessage))
	}
	return err
}
