package views

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// A request for a refresh is a field "<view>:<token>" of korvet:views:requests. It is empty until the view's refresher, on
// whichever broker, writes the outcome into it. So a request outlasts a takeover, and needs no broker's address.

const (
	succeeded    = "ok"
	failedPrefix = "error: "

	// requestsLife ends the requests of callers that have died.
	requestsLife = time.Hour
)

// RefreshError is the failure of a refresh that was asked for.
type RefreshError struct{ View, Cause string }

func (e *RefreshError) Error() string {
	return fmt.Sprintf("cannot refresh the materialized view %s: %s", e.View, e.Cause)
}

func (s *Store) requestsKey() string { return s.opt.Namespace + ":views:requests" }

// AwaitRefresh returns once a materialized view has every change that was made before the call, to its definition or its
// sources. It waits for as long as no broker refreshes the view, until ctx ends. It calls requested whenever it has
// stored the request. Errors: *RefreshError, metadata.ErrUnavailable.
func (s *Store) AwaitRefresh(ctx context.Context, name string, requested func()) error {
	field := name + ":" + rand.Text()
	defer func() { // If this fails, the field expires.
		_, _ = s.do(context.WithoutCancel(ctx), s.redis.B().Hdel().Key(s.requestsKey()).Field(field).Build())
	}()

	backoff := wait.Backoff{First: 10 * time.Millisecond, Max: 100 * time.Millisecond}
	for {
		outcome, err := s.outcomeOf(ctx, field, requested)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil:
			return fmt.Errorf("ask for a refresh of view %s: %w", name, err)
		case outcome == succeeded:
			return nil
		case outcome != "":
			return &RefreshError{View: name, Cause: strings.TrimPrefix(outcome, failedPrefix)}
		}
		backoff.Sleep(ctx)
	}
}

// outcomeOf returns "" while a request is open. It makes the request if Redis lacks it, as at first and after a failover.
func (s *Store) outcomeOf(ctx context.Context, field string, requested func()) (string, error) {
	reply, err := s.do(ctx, s.redis.B().Hget().Key(s.requestsKey()).Field(field).Build())
	switch {
	case rueidis.IsRedisNil(err):
		defer requested()
		return "", s.setRequest(ctx, field, "")
	case err != nil:
		return "", err
	}
	return reply.ToString()
}

func (s *Store) setRequest(ctx context.Context, field, value string) error {
	if _, err := s.do(ctx, s.redis.B().Hset().Key(s.requestsKey()).FieldValue().FieldValue(field, value).Build()); err != nil {
		return err
	}
	_, err := s.do(ctx, s.redis.B().Expire().Key(s.requestsKey()).Seconds(int64(requestsLife.Seconds())).Build())
	return err
}

// Request is an open request for a refresh.
type Request struct{ field string }

// Requests returns the open requests, by their views' names.
func (s *Store) Requests(ctx context.Context) (map[string][]Request, error) {
	fields, err := s.readHash(ctx, s.requestsKey())
	requests := map[string][]Request{}
	for field, outcome := range fields {
		name, _, _ := strings.Cut(field, ":")
		if outcome == "" {
			requests[name] = append(requests[name], Request{field})
		}
	}
	return requests, err
}

// Answer gives some requests the outcome of a refresh that has begun after they were read. failure is nil for a success.
func (s *Store) Answer(ctx context.Context, requests []Request, failure error) error {
	outcome := succeeded
	if failure != nil {
		outcome = failedPrefix + failure.Error()
	}

	for _, request := range requests {
		if err := s.setRequest(ctx, request.field, outcome); err != nil {
			return fmt.Errorf("answer a request for a refresh: %w", err)
		}
	}
	return nil
}
