package tablefiles

import (
	"encoding/xml"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net/http"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/iceberg/rewritepaths"
)

// problem is an error response of S3.
type problem struct {
	status  int
	Code    string
	Message string
}

func (p problem) Error() string { return p.Message }

func denied(message string) error { return problem{http.StatusForbidden, "AccessDenied", message} }

// unreadable converts the failure to open or translate a file. Only an outage of the store counts as temporary.
func unreadable(err error) error {
	switch {
	case errors.Is(err, errStore):
		return err
	case errors.Is(err, fs.ErrNotExist):
		return problem{http.StatusNotFound, "NoSuchKey", err.Error()}
	case errors.Is(err, rewritepaths.ErrOutside):
		return problem{http.StatusConflict, "InvalidObjectState", err.Error()}
	}
	return problem{http.StatusInternalServerError, "InternalError", err.Error()}
}

// fail logs err and sends it as an error response. Unrecognized errors are taken as temporary.
func (s *Server) fail(w http.ResponseWriter, r *http.Request, err error) {
	p, ok := errors.AsType[problem](err)
	if !ok {
		p = problem{http.StatusServiceUnavailable, "ServiceUnavailable", err.Error()}
		w.Header().Set("Retry-After", "1")
	}
	p.Message = redact.Text(p.Message)

	level := slog.LevelDebug
	needsOperator := p.status == http.StatusConflict || p.status >= http.StatusInternalServerError
	if needsOperator && r.Context().Err() == nil {
		level = slog.LevelWarn
	}
	s.settings.Log.Log(r.Context(), level, "request for a table's file refused", "method", r.Method,
		"path", r.URL.EscapedPath(), "status", p.status, "error", err)

	w.Header().Set("Content-Type", "application/xml")
	w.Header().Set(endpoint.CauseHeader, p.Message)
	w.WriteHeader(p.status)
	_, _ = io.WriteString(w, xml.Header) // The client may be gone.
	_ = xml.NewEncoder(w).EncodeElement(p, xml.StartElement{Name: xml.Name{Local: "Error"}})
}
