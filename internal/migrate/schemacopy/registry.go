package schemacopy

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/admin/schemas"
)

// version is a version of a subject, as the REST API returns and imports it.
type version struct {
	Number int    `json:"version"`
	ID     int32  `json:"id"`
	GUID   string `json:"guid,omitempty"`
	schemas.Document

	sameAs atomic.Pointer[version] // of the target's version: the source's that it was found to equal
}

// subject is what a registry had when it was read. It is empty if the registry has no such subject.
type subject struct {
	versions map[int]*version // with the softly deleted ones
	live     []int
}

func (s subject) numbers() []int { return slices.Sorted(maps.Keys(s.versions)) }

func (s subject) isLive(number int) bool { return slices.Contains(s.live, number) }

// place is a version of a subject with its id.
type place struct {
	number int
	id     int32
}

// registry reads one side. It is safe for concurrent use.
type registry struct {
	name   string
	client *sr.Client

	mu   sync.Mutex
	last map[string]subject
	seen map[string]map[place]bool // all that this process has ever read
}

func newRegistry(name string, client *sr.Client) *registry {
	return &registry{name: name, client: client, last: map[string]subject{}, seen: map[string]map[place]bool{}}
}

func withDeleted(ctx context.Context) context.Context { return sr.WithParams(ctx, sr.ShowDeleted) }

func (r *registry) subjects(ctx context.Context) (map[string]bool, error) {
	names, err := r.client.Subjects(withDeleted(ctx))
	if err != nil {
		return nil, fmt.Errorf("list the subjects of the %s: %w", r.name, err)
	}
	set := map[string]bool{}
	for _, name := range names {
		set[name] = true
	}
	return set, nil
}

func (r *registry) versionNumbers(ctx context.Context, name string) ([]int, error) {
	numbers, err := r.client.SubjectVersions(ctx, name)
	if err != nil && status(err) != http.StatusNotFound {
		return nil, fmt.Errorf("list its versions at the %s: %w", r.name, err)
	}
	slices.Sort(numbers)
	return numbers, nil
}

func (r *registry) version(ctx context.Context, name string, number int) (*version, error) {
	v := &version{}
	path := schemas.SubjectPath(name) + "/versions/" + strconv.Itoa(number)
	if err := r.client.Do(withDeleted(ctx), http.MethodGet, path, nil, v); err != nil {
		return nil, fmt.Errorf("read version %d at the %s: %w", number, r.name, err)
	}
	v.Number = number
	return v, nil
}

// subject reads a subject. A number is given to another schema only after all higher ones were deleted permanently, so
// the versions of the last reading are valid while the highest of them is unchanged.
func (r *registry) subject(ctx context.Context, name string) (s subject, _ error) {
	numbers, err := r.versionNumbers(withDeleted(ctx), name)
	if err != nil || len(numbers) == 0 {
		r.forget(name)
		return s, err
	}
	s.live, err = r.versionNumbers(ctx, name)
	if err != nil {
		return s, err
	}
	r.mu.Lock()
	known := r.last[name].versions
	r.mu.Unlock()
	s.versions = map[int]*version{}
	unchanged := false
	for _, number := range slices.Backward(numbers) {
		v := known[number]
		if v == nil || !unchanged {
			read, err := r.version(ctx, name, number)
			if err != nil {
				return s, err
			}
			unchanged = v != nil && v.ID == read.ID && reflect.DeepEqual(v.Document, read.Document)
			if !unchanged {
				v = read
			}
		}
		s.versions[number] = v
	}
	r.remember(name, s)
	return s, nil
}

func (r *registry) remember(name string, s subject) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last[name] = s
	if r.seen[name] == nil {
		r.seen[name] = map[place]bool{}
	}
	for _, v := range s.versions {
		r.seen[name][place{v.Number, v.ID}] = true
	}
}

// forget makes the next reading of a subject a complete one.
func (r *registry) forget(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.last, name)
}

// hasHad reports whether this process has seen a subject.
func (r *registry) hasHad(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.seen[name] != nil
}

// hasHadVersion reports whether this process has seen a version with its id.
func (r *registry) hasHadVersion(name string, v *version) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.seen[name][place{v.Number, v.ID}]
}
