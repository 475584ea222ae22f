package objstore_test

import (
	"bytes"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
)

// acceptingParts starts a server that accepts a multipart upload, and leaves its completion to the test.
func acceptingParts(t *testing.T, complete http.HandlerFunc) *scripted {
	return script(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		switch {
		case r.URL.Query().Has("uploads"):
			_, _ = io.WriteString(w, `<InitiateMultipartUploadResult><UploadId>u1</UploadId></InitiateMultipartUploadResult>`)
		case r.Method == http.MethodPost:
			complete(w, r)
		default:
			w.Header().Set("ETag", `"e"`)
		}
	})
}

const (
	completionTimeout = 2 * time.Second
	completed         = `<CompleteMultipartUploadResult><ETag>e</ETag></CompleteMultipartUploadResult>`
)

func sendSpace(w http.ResponseWriter) {
	_, _ = io.WriteString(w, " ")
	w.(http.Flusher).Flush()
}

func TestACompletionMayOutlastTheTimeoutWhileWhiteSpaceArrives(t *testing.T) {
	t.Parallel()
	slow := func(w http.ResponseWriter, _ *http.Request) {
		for range 30 {
			sendSpace(w)
			time.Sleep(completionTimeout / 20)
		}
		_, _ = io.WriteString(w, completed)
	}

	first := acceptingParts(t, slow).URL
	for _, endpoints := range []string{first, first + "," + acceptingParts(t, slow).URL} {
		s := open(t, "s3://b", objstore.S3{
			Region: "r", Endpoint: endpoints, PathStyle: true, AccessKeyID: "k", SecretAccessKey: "s",
			Attempts: 1, Timeout: completionTimeout,
		})
		must(t, s.Put(t.Context(), "s3://b/key", bytes.NewReader(make([]byte, 9<<20))))
	}
}

func TestACompletionThatFallsSilentIsRepeated(t *testing.T) {
	t.Parallel()
	var completions atomic.Int32
	server := acceptingParts(t, func(w http.ResponseWriter, r *http.Request) {
		switch completions.Add(1) {
		case 1:
			<-r.Context().Done()
		case 2:
			sendSpace(w)
			<-r.Context().Done()
		default:
			_, _ = io.WriteString(w, completed)
		}
	})

	must(t, server.open(t, 3, completionTimeout).Put(t.Context(), "s3://b/key", bytes.NewReader(make([]byte, 9<<20))))
}
