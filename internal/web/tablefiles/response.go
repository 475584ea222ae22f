package tablefiles

import (
	"io"
	"math"
	"net/http"
	"time"
)

// A client must take each chunk within the stall timeout. A whole file may take any time.
const (
	chunkBytes   = 1 << 20
	stallTimeout = time.Minute
)

// response records its status, and replaces the HTTP server's timeouts with one for stalls.
type response struct {
	http.ResponseWriter
	status int
}

func newResponse(w http.ResponseWriter) *response {
	w.Header().Set("Cache-Control", "no-store")
	return &response{ResponseWriter: w, status: http.StatusOK}
}

func (w *response) extendDeadline() {
	// This fails only if the client is gone.
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(stallTimeout))
}

// WriteHeader implements http.ResponseWriter.
func (w *response) WriteHeader(status int) {
	w.status = status
	w.extendDeadline()
	w.ResponseWriter.WriteHeader(status)
}

// ReadFrom sends the body in chunks. The kernel sends a file by itself only if at most one io.LimitedReader wraps it,
// so each chunk's limit replaces that of the body.
func (w *response) ReadFrom(r io.Reader) (sent int64, _ error) {
	body, ok := r.(*io.LimitedReader)
	if !ok {
		body = &io.LimitedReader{R: r, N: math.MaxInt64}
	}

	for body.N > 0 {
		w.extendDeadline()
		n, err := io.Copy(w.ResponseWriter, io.LimitReader(body.R, min(body.N, chunkBytes)))
		body.N -= n
		sent += n
		if err != nil || n == 0 {
			return sent, err
		}
	}
	return sent, nil
}
