package api

import "log/slog"

// failed counts an error that is returned to a client. An unrecognized error is also logged, since it indicates a bug.
func (a *API) failed(c *call, operation string, err error) {
	code, kind := classify(err)
	a.metrics.Failed(operation, code.Message)
	switch {
	case kind == &unknownKind:
		c.log().Error("unexpected error", "operation", operation, "error_code", code.Message, "error", err)
	case c.base.Enabled(c.ctx, slog.LevelDebug): // includes the details hidden from the client
		c.log().Debug("request failed", "operation", operation, "error_code", code.Message, "error", err)
	}
}

// groupFailed is like failed, but ignores the error if the connection has already closed.
func (a *API) groupFailed(c *call, operation string, err error) {
	if c.ctx.Err() == nil {
		a.failed(c, operation, err)
	}
}
