package tablefiles

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
)

// serve sends the requested range of an object as it arrives from the store. If it returns an error, no response has
// been written yet. A later failure cuts the response short, which its Content-Length tells the client.
func (o *storedObject) serve(w http.ResponseWriter, r *http.Request) error {
	if o.whole != nil {
		http.ServeContent(w, r, "", o.id.modified(), o.whole)
		return nil
	}

	plan := o.plan(w.Header(), r)
	body := &rangeReader{ctx: r.Context(), object: o, next: plan.offset, end: plan.offset + plan.length}
	defer body.close()
	if plan.length > 0 {
		if err := body.open(); err != nil {
			return err
		}
	}

	maps.Copy(w.Header(), plan.header)
	w.WriteHeader(plan.status)
	_, _ = io.CopyN(w, body, plan.length)
	return nil
}

// responsePlan is an http.ResponseWriter that keeps only the head of a response.
type responsePlan struct {
	header         http.Header
	status         int
	offset, length int64 // of the body in the object
}

func (p *responsePlan) Header() http.Header         { return p.header }
func (p *responsePlan) WriteHeader(status int)      { p.status = status }
func (p *responsePlan) Write(b []byte) (int, error) { return len(b), nil }

// plan lets net/http evaluate a request's range and conditions, without reading the object.
func (o *storedObject) plan(header http.Header, r *http.Request) *responsePlan {
	head := r.Clone(r.Context())
	head.Method = http.MethodHead
	if strings.Contains(head.Header.Get("Range"), ",") { // As in S3, a request has at most one range.
		head.Header.Del("Range")
	}

	plan := &responsePlan{header: header.Clone()}
	content := io.NewSectionReader(o, 0, o.id.size)
	http.ServeContent(plan, head, "", o.id.modified(), content)

	hasBody := r.Method == http.MethodGet && plan.status < http.StatusMultipleChoices
	if hasBody { // ServeContent has then moved to the range's start, and set its length.
		plan.offset, _ = content.Seek(0, io.SeekCurrent)
		plan.length, _ = strconv.ParseInt(plan.header.Get("Content-Length"), 10, 64)
	}
	return plan
}

// rangeReader reads a range of an object. A slow client can outlast the store's timeout, so it requests the rest for as
// long as each response brings some of it.
type rangeReader struct {
	ctx       context.Context
	object    *storedObject
	next, end int64
	body      io.ReadCloser // nil between two responses
	openedAt  int64
}

func (r *rangeReader) open() (err error) {
	r.openedAt = r.next
	r.body, err = r.object.bucket.store.OpenRange(r.ctx, r.object.id.path, r.next, r.end-r.next)
	return fromStore(err)
}

func (r *rangeReader) close() {
	if r.body != nil {
		_ = r.body.Close()
		r.body = nil
	}
}

// Read implements io.Reader.
func (r *rangeReader) Read(p []byte) (int, error) {
	if r.next == r.end {
		return 0, io.EOF
	}
	if r.body == nil {
		if err := r.open(); err != nil {
			return 0, err
		}
	}

	n, err := r.body.Read(p)
	r.next += int64(n)
	if err == nil {
		return n, nil
	}

	r.close()
	if r.next == r.openedAt {
		return 0, errors.Join(io.ErrUnexpectedEOF, err)
	}
	return n, nil
}
