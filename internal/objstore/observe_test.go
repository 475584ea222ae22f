package objstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

// requestLog is an Observer that records its calls.
type requestLog []string

func (l *requestLog) StoreRequest(operation string, bytes int64, _ time.Duration, kind string) {
	*l = append(*l, strings.TrimSpace(fmt.Sprintf("%s %d %s", operation, bytes, kind)))
}

func TestObserverReceivesEachRequest(t *testing.T) {
	plain, err := Open(t.Context(), "file:///", S3{})
	if err != nil {
		t.Fatal(err)
	}
	var requests requestLog
	s, dir := Observe(plain, &requests), "file://"+t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(s.Put(t.Context(), dir+"/a/1", strings.NewReader("12345")))
	must(s.PutIfAbsent(t.Context(), dir+"/b/c/2", []byte("123")))
	if err := s.PutIfAbsent(t.Context(), dir+"/b/c/2", []byte("123")); Kind(err) != "exists" {
		t.Errorf("a second put: %v", err)
	}
	must(s.ReadRange(t.Context(), dir+"/a/1", make([]byte, 2), 1))
	if err := s.ReadRange(t.Context(), dir+"/a/1", make([]byte, 9), 1); Kind(err) != "short" {
		t.Errorf("a range beyond the end: %v", err)
	}
	_, err = s.Read(t.Context(), dir+"/none")
	if Kind(err) != "not_found" {
		t.Errorf("a missing object: %v", err)
	}
	_, err = s.Size(t.Context(), dir+"/a/1")
	must(err)
	must(s.List(t.Context(), dir+"/", func(Object) error { return nil }))
	enough := errors.New("enough")
	if err := s.List(t.Context(), dir+"/", func(Object) error { return enough }); !errors.Is(err, enough) {
		t.Errorf("a listing that its caller ends: %v", err)
	}
	names, err := s.Folders(t.Context(), dir+"/")
	must(err)
	if !slices.Equal(names, []string{"a", "b"}) {
		t.Errorf("folders %v", names)
	}
	must(s.Delete(t.Context(), []string{dir + "/a/1"}))
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Folders(canceled, dir+"/"); Kind(err) != "canceled" {
		t.Errorf("with a canceled context: %v", err)
	}
	if names, err := s.Folders(t.Context(), dir+"/none/"); len(names) > 0 || err != nil {
		t.Errorf("a missing folder: %v, %v", names, err)
	}
	if err := s.Put(t.Context(), dir+"/a/3", iotest.ErrReader(enough)); !errors.Is(err, enough) {
		t.Errorf("a body that fails: %v", err)
	}
	want := requestLog{
		"write 5", "write 3", "write 3 exists", "read 2", "read 0 short", "read 0 not_found",
		"size 0", "list 0", "list 0", "list 0", "delete 0", "list 0 canceled", "list 0", "write 0 canceled",
	}
	if !slices.Equal(requests, want) {
		t.Errorf("observed\n%q, want\n%q", requests, want)
	}
}

// formerStore refuses requests, as a broker does for the locations from before a move or a restore.
type formerStore struct{ Store }

func (formerStore) Size(_ context.Context, location string) (int64, error) {
	return 0, fmt.Errorf("%s: %w", location, ErrFormerStore)
}

func TestARequestForAFormerStoreIsNoFailureOfThePresentOne(t *testing.T) {
	var requests requestLog
	_, err := Observe(formerStore{}, &requests).Size(t.Context(), "file:///former/a")
	if !errors.Is(err, ErrFormerStore) || len(requests) > 0 {
		t.Errorf("got %v, and the observer has %q", err, requests)
	}
}
