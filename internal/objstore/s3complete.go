package objstore

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// A server can take minutes to complete a multipart upload, so the timeout of other requests does not apply. AWS sends
// white space meanwhile. Other servers are silent while they join the parts, which takes longer the more there are.
const (
	maxCompletion = time.Hour
	// partsPerTimeout is how many parts add one request timeout to the silence that a completion may keep.
	partsPerTimeout = 100
)

var errSilent = fmt.Errorf("the server has stopped responding: %w", context.DeadlineExceeded)

// awaitCompletion returns the option for a request that completes an upload of so many parts.
func (b *bucket) awaitCompletion(parts int) func(*s3.Options) {
	return func(o *s3.Options) {
		o.HTTPClient = patientClient{b.slowClient, b.timeout + b.timeout*time.Duration(parts)/partsPerTimeout}
		if b.failover != nil {
			o.HTTPClient = b.failover.watching(o.HTTPClient)
		}
	}
}

// patientClient gives up on a request only if nothing arrives for a while.
type patientClient struct {
	client  s3.HTTPClient
	silence time.Duration
}

// Do implements s3.HTTPClient.
func (c patientClient) Do(request *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(request.Context())
	timer := time.AfterFunc(c.silence, func() { cancel(errSilent) })
	finish := func() {
		timer.Stop()
		cancel(nil)
	}

	response, err := c.client.Do(request.WithContext(ctx))
	if err != nil {
		finish()
		return nil, err
	}

	body := response.Body
	response.Body = stream{timedReader{body, timer, c.silence}, func() error {
		defer finish()
		return body.Close()
	}}
	return response, nil
}

// timedReader restarts a timer before each read.
type timedReader struct {
	body  io.Reader
	timer *time.Timer
	limit time.Duration
}

func (r timedReader) Read(p []byte) (int, error) {
	r.timer.Reset(r.limit)
	return r.body.Read(p)
}
