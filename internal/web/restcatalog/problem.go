package restcatalog

import (
	"encoding/json"
	"errors"
	"net/http"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables/validate"
)

// problem is an error response of the REST specification. Clients choose their exception class by its kind.
type problem struct {
	status  int
	kind    string
	message string
}

func (p problem) Error() string { return p.message }

func badRequest(message string) problem {
	return problem{http.StatusBadRequest, "BadRequestException", message}
}

func noNamespace(name string) problem {
	return problem{http.StatusNotFound, "NoSuchNamespaceException", "namespace does not exist: " + name}
}

func noTable(name string) problem {
	return problem{http.StatusNotFound, "NoSuchTableException", "table does not exist: " + name}
}

func unsupported(message string) problem {
	return problem{http.StatusNotAcceptable, "UnsupportedOperationException", message}
}

// problemOf converts an error to a response. Unrecognized errors are taken as transient failures of the object store.
func problemOf(err error) problem {
	var p problem
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &p):
		return p
	case errors.As(err, &tooLarge):
		return problem{
			http.StatusRequestEntityTooLarge, "BadRequestException",
			"the request is larger than korvet.storage.remote.catalog.max-request-bytes",
		}
	case errors.Is(err, chain.ErrForeign):
		return problem{
			http.StatusNotFound, "NoSuchTableException",
			"the table under this name belongs to another topic or cluster",
		}
	case errors.Is(err, chain.ErrNoTable):
		return problem{
			http.StatusNotFound, "NoSuchTableException", "the table's metadata has not been written yet or was deleted",
		}
	}
	return problem{http.StatusServiceUnavailable, "ServiceUnavailableException", err.Error()}
}

// commitProblem is problemOf for a commit. It returns 500 only if the table may have changed, which makes the engine
// keep the files that it wrote.
func commitProblem(err error) problem {
	switch {
	case errors.Is(err, validate.ErrRefused), errors.Is(err, chain.ErrGap):
		return badRequest(err.Error())
	case errors.Is(err, chain.ErrConflict), errors.Is(err, chain.ErrStale):
		return problem{http.StatusConflict, "CommitFailedException", err.Error()}
	case errors.Is(err, chain.ErrNoTable):
		return problemOf(err)
	}
	return problem{http.StatusInternalServerError, "CommitStateUnknownException", err.Error()}
}

func writeProblem(w http.ResponseWriter, p problem) {
	body, err := json.Marshal(map[string]any{
		"error": map[string]any{"message": redact.Text(p.message), "type": p.kind, "code": p.status},
	})
	if err != nil {
		panic("catalog: " + err.Error()) // unreachable: strings and numbers always encode
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(p.status)
	_, _ = w.Write(body) // the client may be gone
}
