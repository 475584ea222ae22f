package relay

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security"
)

// sizeBytes precede a request on a connection, and are not part of a relayed frame.
const sizeBytes = 4

// Requestor sends single requests to one broker with the rights and quotas of a caller. It costs far less than a Client,
// but supports only the requests of a producer and does not retry. Its user must apply the responses' throttle times.
func (r *Relay) Requestor(caller security.Caller, clientID string, broker int32) kmsg.Requestor {
	return requestor{r, caller, kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID)), broker}
}

type requestor struct {
	relay     *Relay
	caller    security.Caller
	formatter *kmsg.RequestFormatter
	broker    int32
}

// Request implements kmsg.Requestor.
func (r requestor) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	version, isSupported := fixedVersion(req)
	if !isSupported {
		return nil, fmt.Errorf("relay a %s request: it needs a client", kmsg.NameForKey(req.Key()))
	}
	req.SetVersion(version)

	frame := r.formatter.AppendRequest(make([]byte, 0, estimateSize(req)), req, 0)
	relayed := newRequest(r.caller, frame[sizeBytes:])
	relayed.Paced = true
	frame, err := r.relay.exchange(ctx, r.broker, relayed)
	if err != nil {
		return nil, fmt.Errorf("broker %d is unavailable: %w", r.broker, err)
	}

	body := kbin.Reader{Src: frame}
	body.Int32() // the correlation id
	kmsg.SkipTags(&body)
	resp := req.ResponseKind()
	if err := resp.ReadFrom(body.Src); err != nil {
		return nil, fmt.Errorf("decode the response of broker %d: %w", r.broker, err)
	}
	return resp, nil
}

// fixedVersion returns a flexible version that every release of korvet accepts, which saves asking the broker.
func fixedVersion(req kmsg.Request) (version int16, isSupported bool) {
	switch req.(type) {
	case *kmsg.ProduceRequest:
		return 9, true
	case *kmsg.MetadataRequest:
		return 12, true
	case *kmsg.InitProducerIDRequest:
		return 4, true
	}
	return 0, false
}

// estimateSize lets a request's batches be copied into its frame only once.
func estimateSize(req kmsg.Request) int {
	const headerBytes, partitionBytes = 512, 16
	size := headerBytes
	if produce, isProduce := req.(*kmsg.ProduceRequest); isProduce {
		for _, topic := range produce.Topics {
			for _, p := range topic.Partitions {
				size += partitionBytes + len(p.Records)
			}
		}
	}
	return size
}
