package api

import "log/slog"

// failureReporter counts and logs the errors that are returned to clients.
type failureReporter struct {
	metrics Metrics
}

// failed counts an error that is returned to a client. An unrecognized error is also logged, since it indicates a bug.
func (r *failureReporter) failed(c *call, operation string, err error) {
	code, kind := classify(err)
	r.metrics.Failed(operation, code.Message)
	switch {
	case kind == &unknownKind:
		c.log().Error("unexpected error", "operation", operation, "error_code", code.Message, "error", err)
	case c.base.Enabled(c.ctx, slog.LevelDebug): // includes the details hidden from the client
		c.log().Debug("request failed", "operation", operation, "error_code", code.Message, "error", err)
	}
}

// groupFailed is like failed, but ignores the error if the connection has already closed.
func (r *failureReporter) groupFailed(c *call, operation string, err error) {
	if c.ctx.Err() == nil {
		r.failed(c, operation, err)
	}
}
