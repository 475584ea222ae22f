package objstore

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
	smithyendpoints "github.com/aws/smithy-go/endpoints"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"golang.org/x/sync/singleflight"
	"golang.org/x/time/rate"
)

// returnInterval is how often the first endpoint is checked while another one is in use.
const returnInterval = 15 * time.Second

// failover repeats a request at the next endpoint of a store if one fails it. The failed request may still take effect,
// as with any retry, and Store's contracts allow for that. See docs/adr/own-store.md.
type failover struct {
	endpoints []string
	check     func(context.Context) error // sends a request that only a usable endpoint passes
	log       *slog.Logger

	client   s3.HTTPClient
	resolver s3.EndpointResolverV2

	current   atomic.Int32 // the endpoint that gets a request first
	announced atomic.Int32 // the endpoint that was last logged
	returns   rate.Sometimes
	probes    singleflight.Group
}

// endpointKey is the context key of the position of a request's endpoint.
type endpointKey struct{}

func newFailover(s S3, check func(context.Context) error) *failover {
	return &failover{
		endpoints: s.Endpoints(), check: check, log: cmp.Or(s.Log, slog.New(slog.DiscardHandler)),
		returns: rate.Sometimes{Interval: returnInterval},
	}
}

// install puts the failover inside each of the SDK's attempts, before the request gets its address and signature.
func (f *failover) install(o *s3.Options) {
	f.client = o.HTTPClient
	f.resolver = s3.NewDefaultEndpointResolverV2()

	o.HTTPClient = f.watching(f.client)
	o.EndpointResolverV2 = f
	o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
		return stack.Finalize.Insert(middleware.FinalizeMiddlewareFunc("Failover", f.tryEach), "Retry", middleware.After)
	})
}

// ResolveEndpoint implements s3.EndpointResolverV2.
func (f *failover) ResolveEndpoint(ctx context.Context, p s3.EndpointParameters) (smithyendpoints.Endpoint, error) {
	position, _ := ctx.Value(endpointKey{}).(int32)
	p.Endpoint = &f.endpoints[position]
	return f.resolver.ResolveEndpoint(ctx, p)
}

// tryEach sends a request to one endpoint after the other, until one gives the store's answer.
func (f *failover) tryEach(
	ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler,
) (out middleware.FinalizeOutput, meta middleware.Metadata, err error) {
	if ctx.Value(endpointKey{}) != nil { // checkFirst has chosen the endpoint.
		return next.HandleFinalize(ctx, in)
	}

	first := f.current.Load()
	if first != 0 {
		f.returns.Do(func() { go f.checkFirst() })
	}

	var refusal error // A response says more about a failure than a broken connection does.
	position := first
	for range f.endpoints {
		request := in.Request.(*smithyhttp.Request).Clone()
		err = request.RewindStream()
		if err != nil {
			break
		}

		addressed := context.WithValue(ctx, endpointKey{}, position)
		out, meta, err = next.HandleFinalize(addressed, middleware.FinalizeInput{Request: request})
		switch {
		case ctx.Err() != nil:
			return out, meta, err
		case !mayBeEndpointFault(err):
			f.current.CompareAndSwap(first, position)
			f.announce(position)
			return out, meta, err
		case httpStatus(err) != 0:
			refusal = cmp.Or(refusal, err)
		}
		position = f.after(position)
	}
	return out, meta, cmp.Or(refusal, err)
}

func (f *failover) after(position int32) int32 { return (position + 1) % int32(len(f.endpoints)) }

// mayBeEndpointFault reports whether another endpoint may not have an error. A node that has replaced a lost one
// refuses the key and the bucket until it has received them.
func mayBeEndpointFault(err error) bool {
	if err == nil {
		return false
	}

	status := httpStatus(err)
	apiErr, hasCode := errors.AsType[smithy.APIError](err)
	broken := status < http.StatusMultipleChoices // There was no response, or only a part of one.
	failing := status >= http.StatusInternalServerError && status != http.StatusNotImplemented
	behind := status == http.StatusForbidden || (hasCode && apiErr.ErrorCode() == "NoSuchBucket")
	return broken || failing || behind
}

// announce takes in that an endpoint has served a request, and logs a change of the one in use.
func (f *failover) announce(position int32) {
	if position != f.current.Load() {
		return
	}

	previous := f.announced.Swap(position)
	switch position {
	case previous:
	case 0:
		f.log.Info("using the object store's first endpoint again", "endpoint", f.endpoints[0])
	default:
		f.log.Warn("an endpoint of the object store has failed, so another is used: korvet doctor shows the cause",
			"failed", f.endpoints[previous], "endpoint", f.endpoints[position])
	}
}

// checkFirst returns to the first endpoint if it works.
func (f *failover) checkFirst() {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()

	err := f.check(context.WithValue(ctx, endpointKey{}, int32(0)))
	if err == nil {
		f.current.Store(0)
	}
}

// WorkingEndpoint sends a request to find an endpoint that works, for a program that takes only one. It returns ""
// unless s is a result of Open with several endpoints.
func WorkingEndpoint(ctx context.Context, s Store) string {
	b, isS3 := s.(*bucket)
	if !isS3 || b.failover == nil {
		return ""
	}

	f := b.failover
	_ = f.check(ctx) // If none works, the program reports that.
	return f.endpoints[f.current.Load()]
}
