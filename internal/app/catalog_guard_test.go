package app

import (
	"errors"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/users"
)

func TestWorkerWithoutSecuritySettingsServesNoTablesOfASecuredCluster(t *testing.T) {
	redis := redistest.Start(t)
	flags := []string{
		"--korvet.redis.uri=" + redis.URI(), "--korvet.storage.remote.path=file://" + t.TempDir(),
		"--korvet.broker.enabled=false",
	}
	w := start(t, load(t, flags...))
	responds := func(text string) bool {
		return strings.Contains(get(t, w, "/iceberg/v1/namespaces/korvet/tables"), text)
	}
	const served, refused = `"identifiers"`, "no security settings"
	apply := func(c users.Change) {
		rejected, err := w.auth.users.Load().Apply(t.Context(), []users.Change{c})
		if err := errors.Join(err, rejected[c.User]); err != nil {
			t.Fatal(err)
		}
	}
	if !responds(served) {
		t.Error("refused without users and ACLs")
	}

	change, err := users.SetPassword("alice", "secret",
		users.Parameters{Mechanism: users.SHA256, Iterations: users.MinIterations})
	if err != nil {
		t.Fatal(err)
	}
	apply(change)
	eventually(t, "a user to close the catalog", func() bool { return responds(refused) })
	change.Delete = true
	apply(change)
	if w.http.catalogGuard.check(t.Context(), redis.Client()); !responds(served) {
		t.Error("refused after the last user was deleted")
	}

	acls := acl.New(redis.Client(),
		acl.Options{Hash: metadata.HashOptions{Key: "korvet:acls", Timeout: patience, Log: w.log}})
	orders := acl.Pattern{Resource: acl.Topic, Type: acl.Literal, Name: "orders"}
	if err := acls.Create(t.Context(), []acl.Binding{{
		Pattern: orders, Principal: "User:CN=shop", Host: "*", Operation: acl.Read, Permission: acl.Allow,
	}}); err != nil {
		t.Fatal(err)
	}
	if w = start(t, load(t, flags...)); !responds(refused) {
		t.Error("a worker that started with an ACL in the cluster does not refuse")
	}
	if w = start(t, load(t, append(flags, "--korvet.broker.acl.enabled=true")...)); !responds(served) {
		t.Error("a worker that enforces ACLs refuses")
	}
}
