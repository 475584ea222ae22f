package documents

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/kubernetes"
	"github.com/korvet-io/korvet/test/harness/program"
)

// lastChartWithoutPeers is the commit of 0.3.0.
const lastChartWithoutPeers = "992d2be0"

// With --reuse-values, Helm takes the installed chart's defaults, which lack the keys that were added since.
func TestTheChartRendersWithTheValuesOfEachRelease(t *testing.T) {
	for _, commit := range harness.Releases()[1:] { // the first has no chart
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(chart)); err != nil {
			t.Fatal(err)
		}
		values := program.Run(t, "git", "show", commit+":deploy/helm/korvet/values.yaml")
		if err := os.WriteFile(filepath.Join(dir, "values.yaml"), values, 0o600); err != nil {
			t.Fatal(err)
		}

		rendered := program.Run(t, "helm", "template", "k", dir, "--set", "korvet.redis.uri=redis://mine")
		if !strings.Contains(string(rendered), "redis://mine") {
			t.Errorf("with the values of %s, the chart does not use the named Redis:\n%s", commit, rendered)
		}
	}
}

func TestTheChartOnKubernetes(t *testing.T) {
	if os.Getenv("KORVET_TEST_LONG") == "" {
		t.Skip("starts a Kubernetes control plane: set KORVET_TEST_LONG=1")
	}
	dir := t.TempDir()
	archive := filepath.Join(dir, "chart.tar")
	program.Run(t, "git", "-C", "../..", "archive", "--output", archive, lastChartWithoutPeers, "deploy/helm")
	program.Run(t, "tar", "-C", dir, "-xf", archive)
	released := filepath.Join(dir, "deploy/helm/korvet")
	k := &controlPlane{kubernetes.Start(t)}

	t.Run("default values", func(t *testing.T) { checkReplicatedRelease(t, k.newRelease(t)) })
	t.Run("placement", func(t *testing.T) { checkPlacement(t, k.newRelease(t)) })
	t.Run("other values", func(t *testing.T) {
		r := k.newRelease(t)
		out := r.helm("install", chart, "--values", tempFile(t, "image: {tag: 20260131}"), "--set",
			"security.adminSecret=a,security.tlsSecret=b,replicas=5,peers.members=5,peers.antiAffinity=preferred,peers.existingSecret=mine,peers.volume.storageClass=fast,"+
				"peers.volume.group=null,external.enabled=true,external.type=NodePort")
		if !strings.Contains(out, "image.tag was read as the number 20260131") {
			t.Errorf("no warning in %s", out)
		}
		r.awaitCount("pods", 5)
		r.awaitCount("secrets?fieldSelector=type%3DOpaque", 0)
	})
	t.Run("a Redis in the environment", func(t *testing.T) {
		r := k.newRelease(t)
		k.Call(t, http.MethodPost, r.path("secrets"), `{"metadata": {"name": "e"}, "stringData": {"KORVET_REDIS_URI": "redis://mine"}}`, nil)
		r.helm("install", chart, "--set", "environmentSecret=e,korvet.allow-anonymous=true")
		checkUsesRedis(t, r, "") // the variable names it
	})
	named := []string{"--set", "korvet.redis.uri=redis://mine"}
	for name, c := range map[string]struct{ install, upgrade []string }{
		"default Redis": {upgrade: named},
		"named Redis":   {install: named, upgrade: named},
		"reused values": {install: named, upgrade: []string{"--reuse-values"}},
	} {
		t.Run("from 0.3.0 with "+name, func(t *testing.T) {
			r := k.newRelease(t)
			r.helm("install", slices.Concat([]string{released}, c.install)...)
			r.refusesUpgrade("korvet.redis.uri=redis://mine", "set korvet.allow-anonymous=true to keep that")
			r.refusesUpgrade("korvet.allow-anonymous=true", "set korvet.redis.uri to its address")
			for range 2 {
				r.helm("upgrade", slices.Concat([]string{chart, "--set", "korvet.allow-anonymous=true"}, c.upgrade)...)
				checkUsesRedis(t, r, "redis://mine")
			}
			r.refusesUpgrade("peers.enabled=true,korvet.allow-anonymous=true", "cannot become a replicated cluster")
			r.helm("rollback", "1")
		})
	}
}

func checkUsesRedis(t *testing.T, r release, uri string) {
	t.Helper()
	c := mustLoad(t, config.Sources{File: tempFile(t, r.data("configmaps/k", "korvet.yml"))})
	if c.Redis.URI != uri || c.Redis.Peers.Enabled() {
		t.Errorf("the Redis is %q with the peers %q, want %s", c.Redis.URI, c.Redis.Peers.List, uri)
	}
	r.awaitCount("pods", 3)
	r.awaitCount("persistentvolumeclaims", 0)
}

// checkPlacement requires a node for each member, and that only one is evicted at a time.
func checkPlacement(t *testing.T, r release) {
	k := r.plane
	pods := []string{"k-0", "k-1", "k-2"}
	for _, pod := range pods {
		k.addVolume(t, pod, "placed")
	}
	k.addNode(t, "first")
	k.addNode(t, "second")
	r.helm("install", chart, "--set", "peers.volume.storageClass=placed")
	program.Await(t, func() error {
		var waiting json.RawMessage
		k.Call(t, http.MethodGet, r.path("pods?fieldSelector=spec.nodeName%3D"), "", &waiting)
		if !strings.Contains(string(waiting), "2 node(s) didn't match pod anti-affinity rules") {
			return fmt.Errorf("no pod waits for a third node: %s", waiting)
		}
		return nil
	})
	k.addNode(t, "third")
	for _, node := range []string{"first", "second", "third"} {
		r.awaitCount("pods?fieldSelector=spec.nodeName%3D"+node, 1)
	}

	const ready = `{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}`
	for _, pod := range pods {
		k.Call(t, http.MethodPatch, r.path("pods/"+pod+"/status"), ready, nil)
	}
	evict := func(pod string) error {
		const eviction = `{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}`
		return k.Try(t, http.MethodPost, r.path("pods/"+pod+"/eviction"), fmt.Sprintf(eviction, pod), nil)
	}
	program.Await(t, func() error { return evict("k-0") })
	if err := evict("k-1"); err == nil || !strings.Contains(err.Error(), "disruption budget") {
		t.Errorf("a second eviction: %v", err)
	}
}

func checkReplicatedRelease(t *testing.T, r release) {
	r.helm("install", chart)
	r.awaitCount("pods", 3) // although none becomes ready
	r.awaitCount("persistentvolumeclaims", 3)
	generated := r.data("secrets/k-peers", "secret")
	settings := r.data("configmaps/k", "korvet.yml")

	logins := func() string {
		return r.data("secrets/k-admin", "password") + " " + r.data("configmaps/k-ca", "ca.crt")
	}
	firstLogins := logins()
	certificate := r.data("secrets/k-tls", "tls.crt")

	r.helm("upgrade", chart)
	if logins() != firstLogins || r.data("secrets/k-tls", "tls.crt") != certificate {
		t.Error("an upgrade has replaced the password, the authority or the certificate")
	}
	if got := r.data("secrets/k-peers", "secret"); got != generated || got == "" || r.generation() != 1 {
		t.Errorf("an upgrade has turned the secret %q into %q, in generation %d", generated, got, r.generation())
	}
	edited := base64.StdEncoding.EncodeToString([]byte("the-first-of-two-secrets\nthe-second-of-two-secrets\n"))
	r.plane.Call(t, http.MethodPatch, r.path("secrets/k-peers"), `{"data": {"secret": "`+edited+`"}}`, nil)
	r.helm("upgrade", chart, "--set", "replicas=4,image.tag=next,security.hosts={kafka.example}")
	if logins() != firstLogins || r.data("secrets/k-tls", "tls.crt") == certificate {
		t.Error("a new name must get a new certificate from the same authority")
	}
	if got := r.data("secrets/k-peers", "secret"); got != edited {
		t.Errorf("an upgrade has replaced the edited secret with %q", got)
	}
	r.awaitCount("pods", 4)

	r.refusesUpgrade("replicas=2", "needs all of its 3 members")
	r.refusesUpgrade("replicas=5,peers.members=5", "an upgrade cannot change peers.members")
	r.refusesUpgrade("korvet.redis.uri=redis://mine", "this release is a replicated cluster")
	if got := r.data("configmaps/k", "korvet.yml"); got != settings {
		t.Errorf("the settings have changed from\n%s\nto\n%s", settings, got)
	}
	r.helm("uninstall")
	r.awaitCount("persistentvolumeclaims", 4)

	r.helm("install", chart)
	if logins() != firstLogins {
		t.Error("a release that continues with the volumes has another password or authority")
	}
}
