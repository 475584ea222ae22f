package objstore_test

import (
	"crypto/rand"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/objstore"
)

// onGiven runs a test on the store at KORVET_TEST_STORE, if that is set, with a client for each S3 endpoint in
// KORVET_TEST_STORE_ENDPOINTS. The keys come from the SDKs' variables. test/stores sets all of these.
func onGiven(t *testing.T, test func(t *testing.T, nodes []objstore.Store, at string)) {
	root := os.Getenv("KORVET_TEST_STORE")
	if root == "" {
		return
	}

	t.Run("given", func(t *testing.T) {
		var nodes []objstore.Store
		for _, options := range givenNodes() {
			nodes = append(nodes, open(t, root, options))
		}
		test(t, nodes, root+"/"+rand.Text())
	})
}

func givenNodes() (nodes []objstore.S3) {
	for endpoint := range strings.SplitSeq(os.Getenv("KORVET_TEST_STORE_ENDPOINTS"), ",") {
		nodes = append(nodes, objstore.S3{Endpoint: endpoint, PathStyle: true})
	}
	return nodes
}

// eachCluster runs a test on the stores whose PutIfAbsent is atomic, with a client for each of their nodes.
func eachCluster(t *testing.T, test func(t *testing.T, nodes []objstore.Store, at string)) {
	eachExclusive(t, func(t *testing.T, s objstore.Store, at string) { test(t, []objstore.Store{s}, at) })
	onGiven(t, func(t *testing.T, nodes []objstore.Store, at string) {
		for i, node := range nodes {
			nodes[i] = exclusive(node)
		}
		test(t, nodes, at)
	})
}

func TestEveryNodeShowsAWriteAtOnce(t *testing.T) {
	eachCluster(t, func(t *testing.T, nodes []objstore.Store, at string) {
		for round := range 50 {
			writer := nodes[round%len(nodes)]
			reader := nodes[(round+1)%len(nodes)]
			folder := at + "/" + rand.Text() + "/"
			must(t, writer.Put(t.Context(), folder+"x", strings.NewReader("x")))

			if got := listing(t, reader, folder); len(got) != 1 {
				t.Errorf("round %d: listed %q", round, got)
			}
			if _, err := reader.Read(t.Context(), folder+"x"); err != nil {
				t.Errorf("round %d: %v", round, err)
			}

			must(t, writer.Delete(t.Context(), []string{folder + "x"}))
			if _, err := reader.Size(t.Context(), folder+"x"); !errors.Is(err, objstore.ErrNotFound) {
				t.Errorf("round %d: the deleted object gave %v", round, err)
			}
		}
	})
}

func listing(t *testing.T, s objstore.Store, folder string) (locations []string) {
	t.Helper()
	must(t, s.List(t.Context(), folder, func(o objstore.Object) error {
		locations = append(locations, o.Location)
		return nil
	}))
	return locations
}

// withoutDeleted drops the deleted objects that a store of several nodes may list. Other listings must be exact.
func withoutDeleted(t *testing.T, s objstore.Store, listed []string) []string {
	if !strings.Contains(os.Getenv("KORVET_TEST_STORE_ENDPOINTS"), ",") {
		return listed
	}
	return slices.DeleteFunc(listed, func(location string) bool {
		_, err := s.Size(t.Context(), location)
		return errors.Is(err, objstore.ErrNotFound)
	})
}
