package objstore

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// A request's timeout must allow for a large body on a slow link, so it is too long to detect an endpoint that hangs.
// Probes tell such an endpoint from a slow one.
const (
	// probeInterval is how long a request runs before its endpoint is probed, and the pause between probes.
	probeInterval = time.Second
	probeTimeout  = 2 * time.Second
)

var errHangs = errors.New("the endpoint does not respond")

// watching returns a client that aborts a request, or the reading of its response, if the endpoint hangs.
func (f *failover) watching(client s3.HTTPClient) s3.HTTPClient {
	return smithyhttp.ClientDoFunc(func(request *http.Request) (*http.Response, error) { return f.send(client, request) })
}

func (f *failover) send(client s3.HTTPClient, request *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(request.Context())
	go f.abortIfHanging(ctx, cancel)

	response, err := client.Do(request.WithContext(ctx))
	if err != nil {
		cancel(nil)
		return nil, err
	}

	body := response.Body
	response.Body = stream{body, func() error {
		defer cancel(nil)
		return body.Close()
	}}
	return response, nil
}

// abortIfHanging watches a request until ctx ends. If no endpoint responds, this machine or its link may be overloaded,
// and starting over elsewhere would only add to the load.
func (f *failover) abortIfHanging(ctx context.Context, abort context.CancelCauseFunc) {
	position, _ := ctx.Value(endpointKey{}).(int32)

	for wait.Sleep(ctx, probeInterval) {
		if f.responds(position) {
			continue
		}
		for other := f.after(position); other != position; other = f.after(other) {
			if f.responds(other) {
				f.current.CompareAndSwap(position, other)
				abort(errHangs)
				return
			}
		}
	}
}

// responds reports whether an endpoint gives any response in time. The probe is not signed, so a node refuses it
// without waiting for other nodes.
func (f *failover) responds(position int32) bool {
	endpoint := f.endpoints[position]
	_, err, _ := f.probes.Do(endpoint, func() (any, error) {
		ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
		defer cancel()

		request, err := http.NewRequestWithContext(ctx, http.MethodHead, endpoint, nil)
		if err != nil {
			return nil, err
		}
		response, err := f.client.Do(request)
		if err != nil {
			return nil, err
		}
		return nil, response.Body.Close()
	})
	return err == nil
}
