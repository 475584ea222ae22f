// Package kubernetes runs the control plane that tests install the Helm chart on.
package kubernetes

import (
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness/program"
)

// ControlPlane is an API server on loopback, with the scheduler and the controllers that a StatefulSet needs. No pod
// runs unless a test adds a kubelet.
type ControlPlane struct {
	url, token, dir string
	client          *http.Client
}

const kubeconfig = `{"apiVersion": "v1", "kind": "Config", "current-context": "test",
  "clusters": [{"name": "test", "cluster": {"server": %q, "insecure-skip-tls-verify": true}}],
  "users": [{"name": "test", "user": {"token": %q}}],
  "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}`

// Start starts a control plane, which ends with the test.
func Start(t *testing.T) *ControlPlane {
	t.Helper()
	port := freePort(t)
	k := &ControlPlane{url: "https://127.0.0.1:" + port, token: rand.Text(), dir: t.TempDir()}
	k.client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	file := func(name string) string { return filepath.Join(k.dir, name) }
	start := func(name string, args ...string) {
		cmd := exec.Command(program.Path(t, name), args...)
		cmd.Env = k.Variables()
		program.Start(t, cmd)
	}

	for name, content := range map[string]string{"tokens": k.token + ",admin,1,system:masters\n", "kubeconfig": k.Kubeconfig()} {
		if err := os.WriteFile(file(name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	program.Run(t, "openssl", "genrsa", "-out", file("accounts.key"), "2048")

	etcd := "http://127.0.0.1:" + freePort(t)
	etcdPeer := "http://127.0.0.1:" + freePort(t)
	start("etcd", "--data-dir="+file("etcd"), "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd,
		"--listen-peer-urls="+etcdPeer, "--initial-advertise-peer-urls="+etcdPeer, "--initial-cluster=default="+etcdPeer)
	program.AwaitOK(t, etcd+"/health")
	start("kube-apiserver", "--etcd-servers="+etcd, "--bind-address=127.0.0.1", "--secure-port="+port,
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/16",
		"--cert-dir="+file("certificates"), "--token-auth-file="+file("tokens"), "--authorization-mode=RBAC",
		"--service-account-issuer="+k.url, "--service-account-key-file="+file("accounts.key"),
		"--service-account-signing-key-file="+file("accounts.key"), "--disable-admission-plugins=TaintNodesByCondition")
	program.AwaitOK(t, k.url+"/readyz")
	start("kube-controller-manager", "--kubeconfig="+file("kubeconfig"), "--secure-port=0", "--leader-elect=false",
		"--controllers=statefulset,serviceaccount,disruption,persistentvolume-binder,endpointslice")
	start("kube-scheduler", "--kubeconfig="+file("kubeconfig"), "--secure-port=0", "--leader-elect=false")
	return k
}

func freePort(t *testing.T) string { return strconv.Itoa(redistest.FreePort(t)) }

// Addr returns the host:port of the API server.
func (k *ControlPlane) Addr() string { return strings.TrimPrefix(k.url, "https://") }

// Kubeconfig returns the file with which a client gets all rights.
func (k *ControlPlane) Kubeconfig() string { return fmt.Sprintf(kubeconfig, k.url, k.token) }

// Variables is the whole environment of the programs, so that they know of no other cluster.
func (k *ControlPlane) Variables() []string {
	return []string{"HOME=" + k.dir, "KUBECONFIG=" + filepath.Join(k.dir, "kubeconfig"), "PATH=" + os.Getenv("PATH")}
}

// Call sends JSON to the API, and decodes the response unless into is nil.
func (k *ControlPlane) Call(t *testing.T, method, path, body string, into any) {
	t.Helper()
	if err := k.Try(t, method, path, body, into); err != nil {
		t.Fatal(err)
	}
}

// Try is like Call, but returns an error.
func (k *ControlPlane) Try(t *testing.T, method, path, body string, into any) error {
	request, err := http.NewRequestWithContext(t.Context(), method, k.url+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+k.token)
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := k.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err == nil && into != nil {
		err = json.Unmarshal(content, into)
	}
	if err != nil || response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s, %v\n%s", method, path, response.Status, err, content)
	}
	return nil
}
