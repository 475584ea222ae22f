package restcatalog

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/record/compress"
)

// writeJSON encodes v and sends it as the response.
func (q *call) writeJSON(v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("encode response: %w", err)
	}
	return q.write(body)
}

// write sends a JSON body. It compresses only if the client accepts gzip, because some clients cannot decode it.
func (q *call) write(body []byte) error {
	h := q.w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Vary", "Accept-Encoding")
	if wantsGzip(q.r) {
		const fastest = 1
		body = compress.AppendGzip(nil, body, fastest)
		h.Set("Content-Encoding", "gzip")
	}

	h.Set("Content-Length", strconv.Itoa(len(body)))
	q.w.WriteHeader(http.StatusOK)
	_, _ = q.w.Write(body) // the client may be gone
	return nil
}

// wantsGzip reads Accept-Encoding (RFC 9110, 12.5.3).
func wantsGzip(r *http.Request) bool {
	for _, list := range r.Header.Values("Accept-Encoding") {
		for entry := range strings.SplitSeq(list, ",") {
			coding, weight, _ := strings.Cut(entry, ";")
			if !strings.EqualFold(strings.TrimSpace(coding), "gzip") {
				continue
			}
			name, text, _ := strings.Cut(strings.TrimSpace(weight), "=")
			if !strings.EqualFold(name, "q") {
				return true
			}
			q, err := strconv.ParseFloat(text, 64)
			return err == nil && q > 0
		}
	}
	return false
}
