package kafkaadmin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

// ErrNoReport means that the broker does not know a report.
var ErrNoReport = errors.New("the broker is not korvet 0.8.0 or later: give its settings with --config instead")

// CommandError is the failure of a report or a change that the broker has worked on.
type CommandError string

func (e CommandError) Error() string { return string(e) }

// ReadReport decodes one of the reports of package reportwire into result. It asks the brokers that the user has named,
// so it also works while their advertised addresses are wrong.
func ReadReport(ctx context.Context, client *kgo.Client, name string, result any) error {
	resp, _, err := askSeeds(ctx, client, reportwire.Request(name).RequestWith)
	if err != nil {
		return err
	}
	return decodeReport(resp, name, result)
}

// askSeeds returns the response of the first seed broker that gives one, and that broker.
func askSeeds[T any](
	ctx context.Context, client *kgo.Client, request func(context.Context, kmsg.Requestor) (T, error),
) (resp T, _ *kgo.Broker, err error) {
	for _, seed := range client.SeedBrokers() {
		resp, err = request(ctx, seed)
		if err == nil {
			return resp, seed, nil
		}
	}
	return resp, nil, fmt.Errorf("ask the broker: %w", err)
}

func decodeReport(resp *kmsg.DescribeConfigsResponse, name string, result any) error {
	if len(resp.Resources) != 1 {
		return ErrNoReport
	}

	r := &resp.Resources[0]
	if err := commandError(r.ErrorCode, r.ErrorMessage); err != nil {
		return err
	}
	if len(r.Configs) != 1 || r.Configs[0].Name != name || r.Configs[0].Value == nil {
		return ErrNoReport
	}
	return decodeJSON([]byte(*r.Configs[0].Value), result)
}

// commandError returns nil for code 0.
func commandError(code int16, text *string) error {
	message := *cmp.Or(text, new(""))
	switch err := kerr.ErrorForCode(code); {
	case errors.Is(err, kerr.InvalidRequest) && message != "":
		return CommandError(message)
	case err != nil:
		return &brokerError{operation: "ask the broker", message: message, err: err}
	}
	return nil
}

func decodeJSON(text []byte, result any) error {
	if err := json.Unmarshal(text, result); err != nil {
		return fmt.Errorf("decode the broker's report: %w", err)
	}
	return nil
}
