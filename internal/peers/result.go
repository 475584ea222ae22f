package peers

import (
	"context"
	"errors"

	"github.com/korvet-io/korvet/internal/peers/link"
)

// result follows the answer to a request whose work can take longer than callLimit.
type result struct {
	Error  string   `json:"error,omitempty"`
	Copies []string `json:"copies,omitempty"` // for rewriteFiles
}

// sendResult accepts a request, does its work and sends the result. It returns an error only if it has sent no answer.
func sendResult(c *link.Conn, work func() (copies []string, _ error)) error {
	if err := c.Send(answer{}); err != nil {
		return err
	}

	copies, err := work()
	r := result{Copies: copies}
	if err != nil {
		r.Error = err.Error()
	}

	_ = c.Send(r) // The caller reports a missing result.
	return nil
}

// awaitResult receives the result of an accepted request, and closes the connection.
func awaitResult(ctx context.Context, conn *link.Conn) (copies []string, _ error) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()

	var r result
	if err := conn.Receive(&r); err != nil {
		return nil, callError(ctx, err)
	}
	if r.Error != "" {
		return nil, errors.New(r.Error)
	}
	return r.Copies, nil
}
