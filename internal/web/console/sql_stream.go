package console

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/query/engine"
)

const mediaParquet = "application/vnd.apache.parquet"

// opener begins a streamed response.
type opener = func(warnings []string) io.Writer

func noStreams() error {
	return failure(http.StatusHTTPVersionNotSupported, "the result needs a stream, and HTTP/1.0 cannot tell a complete "+
		"one from a broken one: use HTTP/1.1, as with nginx's proxy_http_version 1.1")
}

// streamResult lets run send a whole result while it is computed. After the status has been sent, a failure breaks the
// connection off without the last chunk, which every HTTP client reports as an error.
func (q *request) streamResult(format engine.Format, run func(opener) error) error {
	client := &streamClient{w: q.w, response: http.NewResponseController(q.w)}
	err := run(func(warnings []string) io.Writer {
		client.begin(format, warnings)
		return client
	})
	if err == nil || !client.hasBegun {
		return err
	}

	if format != engine.Parquet {
		// Someone who ignores the client's error gets a file with the cause, and with a quote that is never closed.
		cause := strings.NewReplacer(`"`, "'", "\n", " ").Replace(redact.Text(err.Error()))
		_, _ = io.WriteString(client, "\n\"the result is incomplete: "+cause+"\n") // The client may be gone.
	}
	_ = client.response.Flush()
	panic(http.ErrAbortHandler)
}

// streamClient writes a response for as long as its client goes on reading.
type streamClient struct {
	w        http.ResponseWriter
	response *http.ResponseController
	hasBegun bool
}

func (c *streamClient) begin(format engine.Format, warnings []string) {
	c.hasBegun = true
	h := c.w.Header()
	h.Set("Content-Type", mediaCSV)
	if format == engine.Parquet {
		h.Set("Content-Type", mediaParquet)
	}
	h.Set("Korvet-Truncated", strconv.FormatBool(false))
	h.Set("X-Accel-Buffering", "no") // nginx would put the result on its disk.
	addWarningHeaders(h, warnings)
}

func (c *streamClient) Write(p []byte) (int, error) {
	_ = c.response.SetWriteDeadline(time.Now().Add(resultTimeout)) // This fails only if the client is gone.
	return c.w.Write(p)
}
