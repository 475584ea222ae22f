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
var ErrNoReport = errors.New("the broker is not korvet 0.7.0 or later: give its settings with --config instead")

// ReadReport decodes one of the reports of package reportwire into result. It asks the brokers that the user has named,
// so it also works while their advertised addresses are wrong.
func ReadReport(ctx context.Context, client *kgo.Client, name string, result any) (err error) {
	for _, seed := range client.SeedBrokers() {
		var resp *kmsg.DescribeConfigsResponse
		resp, err = reportwire.Request(name).RequestWith(ctx, seed)
		if err == nil {
			return decodeReport(resp, name, result)
		}
	}
	return fmt.Errorf("ask the broker: %w", err)
}

func decodeReport(resp *kmsg.DescribeConfigsResponse, name string, result any) error {
	if len(resp.Resources) != 1 {
		return ErrNoReport
	}

	r := &resp.Resources[0]
	message := *cmp.Or(r.ErrorMessage, new(""))
	switch err := kerr.ErrorForCode(r.ErrorCode); {
	case errors.Is(err, kerr.InvalidRequest) && message != "": // the report's own failure
		return errors.New(message)
	case err != nil:
		return &brokerError{operation: "ask the broker", message: message, err: err}
	case len(r.Configs) != 1 || r.Configs[0].Name != name || r.Configs[0].Value == nil:
		return ErrNoReport
	}

	if err := json.Unmarshal([]byte(*r.Configs[0].Value), result); err != nil {
		return fmt.Errorf("decode the broker's report: %w", err)
	}
	return nil
}
