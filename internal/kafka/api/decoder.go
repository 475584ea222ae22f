package api

import (
	"cmp"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// requestDecoder bounds the size and the memory of control requests, which are all requests except Produce.
type requestDecoder struct {
	maxControlRequestBytes int

	control *sizeBudget // decoded control requests
}

// checkSize refuses a control request above the limit.
func (d *requestDecoder) checkSize(c *call) error {
	if len(c.req.Body) > d.maxControlRequestBytes {
		return fmt.Errorf("decode %s: %d bytes exceed the limit of %d for control requests",
			c.route.name, len(c.req.Body), d.maxControlRequestBytes)
	}
	return nil
}

// decodeInPlace reads a control request's body into req, which aliases the body. The caller has checked its size.
func decodeInPlace(c *call, req kmsg.Request) error {
	req.SetVersion(c.version())
	unsafe, ok := req.(interface{ UnsafeReadFrom([]byte) error })
	if !ok {
		return fmt.Errorf("decode %s: no decoder", c.route.name)
	}
	if err := unsafe.UnsafeReadFrom(c.req.Body); err != nil {
		return malformed(c)
	}
	return nil
}

// decodeCopy acquires the request's size from requestDecoder.control and decodes it. On success the caller must release the size.
func decodeCopy[T any, P request[T]](d *requestDecoder, c *call) (P, error) {
	size := len(c.req.Body)
	if err := cmp.Or(d.checkSize(c), c.authorizeAdmin()); err != nil {
		return nil, err
	}
	if err := d.control.acquire(c.ctx, size); err != nil {
		return nil, err
	}
	req := P(new(T))
	req.SetVersion(c.version())
	if err := req.ReadFrom(c.req.Body); err != nil {
		d.control.release(size)
		return nil, malformed(c)
	}
	return req, nil
}

// malformed replaces kmsg's decoding error, whose text refers to a response.
func malformed(c *call) error {
	return fmt.Errorf("decode %s version %d: %w", c.route.name, c.version(), errMalformed)
}
