package load

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"
)

// EventsPerPost is the size of the batches that are sent over HTTP.
const EventsPerPost = 1000

// runPosts sends JSON Lines to the URL in spec.Address. Each producer waits for a response before its next request, and
// its first request is not measured.
func runPosts(ctx context.Context, spec Spec) (Result, error) {
	posts := max(spec.Records/EventsPerPost/spec.Producers, 2)
	var posters []*poster
	for i := range spec.Producers {
		p := &poster{url: spec.Address, content: spec.content(uint64(i) + 1)}
		p.client.Transport = &http.Transport{}
		if err := p.post(ctx); err != nil {
			return Result{}, err
		}
		posters = append(posters, p)
	}

	began := time.Now()
	working, ctx := errgroup.WithContext(ctx)
	for _, p := range posters {
		working.Go(func() (err error) {
			for i := 1; i < posts && err == nil; i++ {
				err = p.post(ctx)
			}
			return err
		})
	}
	err := working.Wait()

	measured := (posts - 1) * EventsPerPost * spec.Producers
	return Result{ProducedPerSecond: float64(measured) / time.Since(began).Seconds()}, err
}

type poster struct {
	url     string
	client  http.Client
	content *Content
	body    []byte
}

func (p *poster) post(ctx context.Context) error {
	p.body = p.body[:0]
	for range EventsPerPost {
		p.body = append(append(p.body, p.content.Next()...), '\n')
	}

	request, err := http.NewRequestWithContext(ctx, http.MethodPost, p.url, bytes.NewReader(p.body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/x-ndjson")
	response, err := p.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	var result struct{ Records int }
	if json.Unmarshal(text, &result) != nil || result.Records != EventsPerPost {
		return fmt.Errorf("post events: %s: %.300s", response.Status, text)
	}
	return nil
}
