package objstore_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
)

func TestCheckAcceptsAWorkingStore(t *testing.T) {
	each(t, func(t *testing.T, s objstore.Store, at string) {
		must(t, objstore.Check(t.Context(), s, at+"/korvet"))
		if names, err := s.Folders(t.Context(), at+"/"); err != nil || len(names) != 0 {
			t.Errorf("the check left %v, %v", names, err)
		}
	})
}

func TestCheckExplainsAnUnusableBucket(t *testing.T) {
	server := storetest.Start(t)
	right := server.Options("")
	keys := right
	keys.SecretAccessKey += "x"
	unknown := right
	unknown.AccessKeyID = "nobody"
	other := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(other.Close)
	elsewhere := right
	elsewhere.Endpoint, elsewhere.PathStyle = other.URL, true
	unreachable := right
	unreachable.Endpoint, unreachable.Attempts = "http://127.0.0.1:1", 1
	for what, c := range map[string]struct {
		at   string
		o    objstore.S3
		want error
	}{
		"no such bucket":   {"s3://nobody-made-this", right, objstore.ErrNoBucket},
		"a wrong secret":   {server.Location(), keys, objstore.ErrDenied},
		"a wrong key":      {server.Location(), unknown, objstore.ErrDenied},
		"another server":   {server.Location(), elsewhere, objstore.ErrNoStore},
		"no response":      {server.Location(), unreachable, nil},
		"correct settings": {server.Location(), right, nil},
	} {
		err := objstore.Check(t.Context(), open(t, c.at, c.o), c.at+"/prefix/korvet")
		if (err == nil) != (what == "correct settings") || objstore.Unusable(err) != (c.want != nil) ||
			c.want != nil && !errors.Is(err, c.want) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestCheckRefusesAMissingBucket(t *testing.T) {
	test := func(t *testing.T, at string, o objstore.S3) {
		at = strings.Replace(at, "://", "://no-", 1)
		s := open(t, at, o)
		if err := objstore.Check(t.Context(), s, at+"/korvet"); !errors.Is(err, objstore.ErrNoBucket) {
			t.Errorf("check: %v, want ErrNoBucket", err)
		}
		if _, err := s.Read(t.Context(), at+"/x"); err == nil || errors.Is(err, objstore.ErrNotFound) {
			t.Errorf("read: %v, which must not look like a missing object", err)
		}
	}

	t.Run("s3", func(t *testing.T) {
		server := storetest.Start(t)
		test(t, server.Location(), server.Options(""))
	})
	onGiven(t, func(t *testing.T, _ []objstore.Store, at string) { test(t, at, givenNodes()[0]) })
}

func TestCheckExplainsAnUnusableDirectory(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, nil, 0o600))
	for _, at := range []string{"file:///proc", "file:///proc/below", "file://" + file, "file://" + file + "/below"} {
		s, err := objstore.Open(t.Context(), at, objstore.S3{})
		if err == nil {
			err = objstore.Check(t.Context(), s, at+"/korvet")
		}
		if !errors.Is(err, objstore.ErrDirectory) || strings.Contains(err.Error(), "unfinished") ||
			!objstore.Unusable(err) {
			t.Errorf("%s: %v", at, err)
		} else {
			t.Log(err)
		}
	}
}
