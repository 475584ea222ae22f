package objstore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
)

const contested = "gs://bucket/metadata/v2.metadata.json"

// unconditional is a server that ignores If-None-Match.
type unconditional struct {
	objstore.Store
	before func() error // runs before each Put, List and Size; may be nil
	stale  bool         // listings are empty
}

func (u *unconditional) step(request func() error) error {
	if u.before != nil {
		if err := u.before(); err != nil {
			return err
		}
	}
	return request()
}

func (u *unconditional) PutIfAbsent(ctx context.Context, location string, body []byte) error {
	return u.Store.Put(ctx, location, bytes.NewReader(body))
}

func (u *unconditional) Put(ctx context.Context, location string, body io.Reader) error {
	return u.step(func() error { return u.Store.Put(ctx, location, body) })
}

func (u *unconditional) Size(ctx context.Context, location string) (size int64, err error) {
	err = u.step(func() error { size, err = u.Store.Size(ctx, location); return err })
	return size, err
}

func (u *unconditional) List(ctx context.Context, folder string, each func(objstore.Object) error) error {
	if u.stale {
		return nil
	}
	return u.step(func() error { return u.Store.List(ctx, folder, each) })
}

func exclusive(s objstore.Store) objstore.Store {
	return objstore.Exclusive(s, slog.New(slog.DiscardHandler))
}

// Writer a pauses before each of its requests in turn. Meanwhile b runs until it crashes, and c runs to the end.
func TestBallotsAgreeDespitePausedAndCrashedWriters(t *testing.T) {
	t.Parallel()
	const requests = 7
	errCrash := errors.New("crashed")
	for pause := range requests {
		for crash := range 2 * requests {
			server, agreed := inMemory(t), ""
			write := func(body string, at int, do func() error) {
				s := exclusive(&unconditional{Store: server, before: func() error {
					if at--; at == -1 {
						return do()
					}
					return nil
				}})
				err := s.PutIfAbsent(t.Context(), contested, []byte(body))
				if errors.Is(err, errCrash) {
					return
				}
				got, readErr := server.Read(t.Context(), contested)
				must(t, readErr)
				if agreed == "" {
					agreed = string(got)
				}
				if string(got) != agreed || err == nil && body != agreed ||
					err != nil && !errors.Is(err, objstore.ErrExists) {
					t.Errorf("pause %d, crash %d: %s got %v; the object was %q and is %q",
						pause, crash, body, err, agreed, got)
				}
			}
			write("a", pause, func() error {
				write("b", crash, func() error { return errCrash })
				write("c", -1, nil)
				return nil
			})
		}
	}
}

func TestStoreWithoutConditionsOrConsistentListingsIsNotWritten(t *testing.T) {
	s := exclusive(&unconditional{Store: inMemory(t), stale: true})
	err := s.PutIfAbsent(t.Context(), contested, []byte("a"))
	if err == nil || !strings.Contains(err.Error(), "If-None-Match") {
		t.Errorf("got %v, want an error that names If-None-Match", err)
	}
	if _, err := s.Size(t.Context(), contested); !errors.Is(err, objstore.ErrNotFound) {
		t.Errorf("the object: %v, want ErrNotFound", err)
	}
}

func TestConditionalWritesAreProbedOnce(t *testing.T) {
	server := storetest.NewCounting(inMemory(t))
	s := exclusive(server)
	for i, want := range []int{4, 1, 1} {
		must(t, s.PutIfAbsent(t.Context(), fmt.Sprint(contested, i), []byte("a")))
		if got := server.Take(); len(got) != want {
			t.Errorf("write %d took the requests %v, want %d", i, got, want)
		}
	}
}

// ahead is a node of a replicated store. It shows an object whose write has not reached the other nodes yet.
type ahead struct {
	objstore.Store
	content []byte
}

func (a ahead) Size(context.Context, string) (int64, error) { return int64(len(a.content)), nil }

func (a ahead) Read(context.Context, string) ([]byte, error) { return a.content, nil }

// While the last write of a has reached only one node, b asks that node, and then c asks the others.
func TestBallotsAgreeWhileAWriteHasReachedOnlyOneNode(t *testing.T) {
	const lastWrite = 7
	server := inMemory(t)
	lose := func(node objstore.Store, body string) {
		err := exclusive(&unconditional{Store: node}).PutIfAbsent(t.Context(), contested, []byte(body))
		if !errors.Is(err, objstore.ErrExists) {
			t.Errorf("%s got %v, want ErrExists", body, err)
		}
	}

	requests := 0
	a := exclusive(&unconditional{Store: server, before: func() error {
		requests++
		if requests == lastWrite {
			lose(ahead{server, []byte("a")}, "b")
			lose(server, "c")
		}
		return nil
	}})
	must(t, a.PutIfAbsent(t.Context(), contested, []byte("a")))
	if requests != lastWrite {
		t.Errorf("a made %d requests, want %d", requests, lastWrite)
	}
}
