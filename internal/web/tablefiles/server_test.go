package tablefiles

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
)

func TestRangesOfADataFileAreSentAsTheyAre(t *testing.T) {
	f := newFixture(t)
	content := bytes.Repeat([]byte("0123456"), chunkBytes/2)
	f.write("data/partition=0/b", content)

	for ranges, want := range map[string][]byte{
		"": content, "bytes=-8": content[len(content)-8:], "bytes=5-2000000": content[5:2000001],
	} {
		r := f.request(http.MethodGet, "data/partition=0/b")
		r.Header.Set("Range", ranges)
		if got := f.send(r); !bytes.Equal(got.Body.Bytes(), want) {
			t.Errorf("%q: got status %d and %d bytes, want %d", ranges, got.Code, got.Body.Len(), len(want))
		}
	}

	head := f.send(f.request(http.MethodHead, "data/partition=0/b"))
	if head.Header().Get("Content-Length") != fmt.Sprint(len(content)) {
		t.Errorf("HEAD returned %d %v", head.Code, head.Header())
	}
}

func TestCredentialsOpenNoOtherFile(t *testing.T) {
	f := newFixture(t)
	const secret = "not for engines"
	names := []string{"../orders-10/data/a", "../_backup/1", "data/../../_l0/1", "data/.unfinished-1", "notes.txt"}
	for _, name := range names {
		f.write(name, []byte(secret))
	}
	must(0, os.Symlink("../../_backup/1", f.path("data/link")))
	must(0, os.Symlink(f.path("../_backup"), f.path("live")))
	must(0, syscall.Mkfifo(f.path("data/pipe"), 0o600))

	for _, name := range append(names, "../"+keyFile, "data/link", "live/1", "data/pipe", "data", "", f.path(names[1])) {
		got := f.send(f.request(http.MethodGet, strings.ReplaceAll(name, " ", "%20")))
		if got.Code < http.StatusBadRequest || strings.Contains(got.Body.String(), secret) {
			t.Errorf("%s: got %d %s", name, got.Code, got.Body)
		}
	}

	f.table.Location += "0" // The topic has a new table.
	f.expect("data/a", http.StatusNotFound, "deleted or moved")
	f.load()
	f.expect("data/a", http.StatusForbidden, "the table that they came with")
}

func TestOnlyValidSignaturesAreAccepted(t *testing.T) {
	for name, c := range map[string]struct {
		before func(*fixture)
		after  func(*fixture, *http.Request) // the request was signed
		status int
		text   string
	}{
		"after a restart":    {before: func(f *fixture) { f.restart(1 << 20) }, status: 200},
		"during the start":   {before: func(f *fixture) { f.tier = nil }, status: 503, text: "starting"},
		"before they expire": {before: func(f *fixture) { f.now = f.now.Add(time.Hour - time.Second) }, status: 200},
		"expired":            {before: func(f *fixture) { f.now = f.now.Add(time.Hour) }, status: 400, text: "ExpiredToken"},
		"a new password":     {before: func(f *fixture) { f.stamp = "new" }, status: 403, text: "revoked"},
		"a wrong secret":     {before: func(f *fixture) { f.keys.SecretAccessKey += "0" }, status: 403, text: "wrong"},
		"another user": {status: 403, text: "wrong", before: func(f *fixture) {
			grant := must(base64.RawURLEncoding.DecodeString(f.keys.AccessKeyID))
			grant = bytes.Replace(grant, []byte("ANONYMOUS"), []byte("admin"), 1)
			f.keys.AccessKeyID = base64.RawURLEncoding.EncodeToString(grant)
		}},
		"no certificate": {status: 403, text: "certificate", before: func(f *fixture) {
			f.server.settings.RequireCertificate = true
		}},
		"unsigned":     {after: func(_ *fixture, r *http.Request) { r.Header.Del("Authorization") }, status: 403},
		"another file": {after: func(_ *fixture, r *http.Request) { r.URL.Path += "b" }, status: 403, text: "changed"},
		"replayed": {status: 403, text: "clocks", after: func(f *fixture, _ *http.Request) {
			f.now = f.now.Add(maxSkew + time.Second)
		}},
		"behind a proxy": {status: 200, after: func(_ *fixture, r *http.Request) {
			r.Header.Set("X-Forwarded-Host", r.Host)
			r.Host = "inner"
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.expect("data/a", http.StatusOK, "0123456789")

			if c.before != nil {
				c.before(f)
			}
			r := f.request(http.MethodGet, "data/a")
			if c.after != nil {
				c.after(f, r)
			}
			f.expectOf(r, c.status, c.text)
		})
	}
}

func TestWritesAreRefusedWithAdvice(t *testing.T) {
	f := newFixture(t)
	for _, method := range []string{http.MethodPut, http.MethodPost, http.MethodDelete} {
		f.expectOf(f.request(method, "data/a"), http.StatusForbidden, WriteAdvice)
	}
	f.expect("data/a", http.StatusOK, "0123456789")
}

type fullStore struct{ objstore.Store }

func (fullStore) PutIfAbsent(context.Context, string, []byte) error { return objstore.ErrFull }

func TestAFullDiskIsServedWithAKeyOfTheProcess(t *testing.T) {
	f := newFixture(t)
	must(0, os.Remove(f.path("../"+keyFile)))
	f.tier.Store = fullStore{f.tier.Store}
	f.restart(1 << 20)

	f.expect("data/a", http.StatusForbidden, "revoked")
	f.load()
	f.expect("data/a", http.StatusOK, "0123456789")
}

func FuzzAuthorization(f *testing.F) {
	w := newFixture(f)
	w.keys.SecretAccessKey = "a guess"
	seed := w.request(http.MethodGet, "data/a")
	f.Add(seed.Header.Get("Authorization"), seed.Header.Get("X-Amz-Date"), "host=a;proto=https")

	f.Fuzz(func(t *testing.T, authorization, date, forwarded string) {
		r := seed.Clone(t.Context())
		r.Header.Set("Authorization", authorization)
		r.Header.Set("X-Amz-Date", date)
		r.Header.Set("Forwarded", forwarded)
		if got := w.send(r); got.Code != http.StatusForbidden {
			t.Errorf("got %d %s", got.Code, got.Body)
		}
	})
}
