package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/web/console/ingest"
)

type apiError struct {
	Code     int              `json:"code"` // the HTTP status
	Message  string           `json:"message"`
	Position *result.Position `json:"position,omitempty" doc:"The place of the error in a query."`
	Progress *ingest.Progress `json:"progress,omitempty" doc:"What became of the events, if any may have been sent."`
}

func (e *apiError) Error() string { return e.Message }

// errorResponse has the form in which the HTTP port reports a failed login.
type errorResponse struct {
	Error *apiError `json:"error"`
}

func failure(status int, format string, args ...any) error {
	return &apiError{Code: status, Message: fmt.Sprintf(format, args...)}
}

func invalid(format string, args ...any) error {
	return failure(http.StatusBadRequest, format, args...)
}

// describeError takes an error of no known kind for an outage.
func describeError(err error) *apiError {
	if known, ok := errors.AsType[*apiError](err); ok {
		return known
	}
	e := &apiError{Code: http.StatusServiceUnavailable, Message: redact.Text(err.Error())}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		e.Code = kafkaStatus(code)
	} else if refusal, ok := errors.AsType[*registry.Error](err); ok {
		e.Code = registryStatus(refusal.Code)
	} else if _, ok := errors.AsType[*acl.DeniedError](err); ok {
		e.Code = http.StatusForbidden
	} else {
		e.Message = strings.ReplaceAll(e.Message, context.DeadlineExceeded.Error(),
			"a broker, Redis or the object store did not respond in time")
	}
	return e
}

func registryStatus(code registry.Code) int {
	if code >= 1000 {
		return int(code) / 100
	}
	return int(code)
}

func kafkaStatus(code *kerr.Error) int {
	switch {
	case strings.HasSuffix(code.Message, "_AUTHORIZATION_FAILED"):
		return http.StatusForbidden
	case code == kerr.UnknownTopicOrPartition, code == kerr.GroupIDNotFound:
		return http.StatusNotFound
	case code == kerr.TopicAlreadyExists, code == kerr.NonEmptyGroup, code == kerr.UnknownMemberID,
		code == kerr.TopicDeletionDisabled:
		return http.StatusConflict
	case code.Retriable, code == kerr.UnknownServerError:
		return http.StatusServiceUnavailable
	}
	return http.StatusBadRequest
}

// explain names the cause of an outage, where Kafka's error codes speak of leaders and coordinators.
func (q *request) explain(err error) error {
	var cause string
	switch {
	case err == nil || describeError(err).Code != http.StatusServiceUnavailable:
		return err
	case describeError(err).Progress != nil: // It is explained already.
		return err
	case q.Running.Err() != nil:
		cause = "the broker is stopping"
	case !q.Metadata.Healthy() || len(q.Storage.Messages.Unavailable()) > 0:
		cause = "the broker cannot reach Redis"
	default:
		return err
	}
	if q.changes {
		cause += ", so the change may or may not have been made"
	}
	return errors.New(cause)
}

// warning words an error that leaves a result incomplete. Of joined errors it reports the first.
func (q *request) warning(err error) string {
	if err == nil {
		return ""
	}
	first, _, _ := strings.Cut(describeError(q.explain(err)).Message, "\n")
	return first
}

func writeError(w http.ResponseWriter, err error) {
	e := describeError(err)
	writeJSON(w, e.Code, errorResponse{e})
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client may be gone
}
