package documents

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
	"strings"
	"testing"
)

// controlPlane is an API server on loopback, with the scheduler and the controllers that a StatefulSet needs. It has no
// kubelet, so nothing runs.
type controlPlane struct {
	url, token, dir string
	client          *http.Client
}

const kubeconfig = `{"apiVersion": "v1", "kind": "Config", "current-context": "test",
  "clusters": [{"name": "test", "cluster": {"server": %q, "insecure-skip-tls-verify": true}}],
  "users": [{"name": "test", "user": {"token": %q}}],
  "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}`

func startControlPlane(t *testing.T) *controlPlane {
	t.Helper()
	port := freePort(t)
	k := &controlPlane{url: "https://127.0.0.1:" + port, token: rand.Text(), dir: t.TempDir()}
	k.client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	file := func(name string) string { return filepath.Join(k.dir, name) }
	start := func(program string, args ...string) {
		cmd := exec.Command(deployToolPath(t, program), args...)
		cmd.Env = k.variables()
		startProgram(t, cmd)
	}
	write(t, file("tokens"), k.token+",admin,1,system:masters\n")
	write(t, file("kubeconfig"), fmt.Sprintf(kubeconfig, k.url, k.token))
	deployTool(t, "openssl", "genrsa", "-out", file("accounts.key"), "2048")

	etcd := "http://127.0.0.1:" + freePort(t)
	etcdPeer := "http://127.0.0.1:" + freePort(t)
	start("etcd", "--data-dir="+file("etcd"), "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd,
		"--listen-peer-urls="+etcdPeer, "--initial-advertise-peer-urls="+etcdPeer, "--initial-cluster=default="+etcdPeer)
	awaitOK(t, etcd+"/health")
	start("kube-apiserver", "--etcd-servers="+etcd, "--bind-address=127.0.0.1", "--secure-port="+port,
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/16",
		"--cert-dir="+file("certificates"), "--token-auth-file="+file("tokens"), "--authorization-mode=RBAC",
		"--service-account-issuer="+k.url, "--service-account-key-file="+file("accounts.key"),
		"--service-account-signing-key-file="+file("accounts.key"), "--disable-admission-plugins=TaintNodesByCondition")
	awaitOK(t, k.url+"/readyz")
	start("kube-controller-manager", "--kubeconfig="+file("kubeconfig"), "--secure-port=0", "--leader-elect=false",
		"--controllers=statefulset,serviceaccount,disruption,persistentvolume-binder")
	start("kube-scheduler", "--kubeconfig="+file("kubeconfig"), "--secure-port=0", "--leader-elect=false")
	return k
}

// variables is the whole environment of the programs, so that they know of no other cluster.
func (k *controlPlane) variables() []string {
	return []string{"HOME=" + k.dir, "KUBECONFIG=" + filepath.Join(k.dir, "kubeconfig"), "PATH=" + os.Getenv("PATH")}
}

// call sends JSON to the API, and decodes the response unless into is nil.
func (k *controlPlane) call(t *testing.T, method, path, body string, into any) {
	t.Helper()
	if err := k.try(t, method, path, body, into); err != nil {
		t.Fatal(err)
	}
}

func (k *controlPlane) try(t *testing.T, method, path, body string, into any) error {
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

// addNode registers a node with room for many pods.
func (k *controlPlane) addNode(t *testing.T, name string) {
	t.Helper()
	const node = `{"metadata": {"name": %[1]q, "labels": {"kubernetes.io/hostname": %[1]q}},
	  "status": {"capacity": {"cpu": "64", "memory": "256Gi", "pods": "100"}}}`
	k.call(t, http.MethodPost, "/api/v1/nodes", fmt.Sprintf(node, name), nil)
}

// addVolume registers a volume that any node can use.
func (k *controlPlane) addVolume(t *testing.T, name, class string) {
	t.Helper()
	const volume = `{"metadata": {"name": %q}, "spec": {"storageClassName": %q, "capacity": {"storage": "10Gi"},
	  "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/unused"}}}`
	k.call(t, http.MethodPost, "/api/v1/persistentvolumes", fmt.Sprintf(volume, name, class), nil)
}

// release is the Helm release k in a namespace of its own, which admits only restricted pods.
type release struct {
	t         *testing.T
	plane     *controlPlane
	namespace string
}

func (k *controlPlane) newRelease(t *testing.T) release {
	t.Helper()
	namespace := "n" + strings.ToLower(rand.Text()[:8])
	k.call(t, http.MethodPost, "/api/v1/namespaces",
		`{"metadata": {"name": "`+namespace+`", "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`, nil)
	return release{t: t, plane: k, namespace: namespace}
}

func (r release) try(verb string, args ...string) (string, error) {
	cmd := exec.Command(deployToolPath(r.t, "helm"), append([]string{verb, "k", "--namespace", r.namespace}, args...)...)
	cmd.Env = r.plane.variables()
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (r release) helm(verb string, args ...string) string {
	r.t.Helper()
	out, err := r.try(verb, args...)
	if err != nil {
		r.t.Fatalf("helm %s %v: %v\n%s", verb, args, err, out)
	}
	return out
}

func (r release) refusesUpgrade(values, want string) {
	r.t.Helper()
	if out, err := r.try("upgrade", chart, "--set", values); err == nil || !strings.Contains(out, want) {
		r.t.Errorf("upgrade with %s: %v\n%s", values, err, out)
	}
}

// path returns the address of a resource of the core API, such as "secrets/k-peers".
func (r release) path(resource string) string {
	return "/api/v1/namespaces/" + r.namespace + "/" + resource
}

// data returns an entry of a Secret or a ConfigMap.
func (r release) data(resource, key string) string {
	r.t.Helper()
	var object struct{ Data map[string]string }
	r.plane.call(r.t, http.MethodGet, r.path(resource), "", &object)
	return object.Data[key]
}

// awaitCount waits until the namespace has a number of pods or of other resources.
func (r release) awaitCount(resources string, want int) {
	r.t.Helper()
	await(r.t, func() error {
		var list struct{ Items []any }
		r.plane.call(r.t, http.MethodGet, r.path(resources), "", &list)
		if len(list.Items) != want {
			return fmt.Errorf("%d %s, want %d", len(list.Items), resources, want)
		}
		return nil
	})
}

// generation rises when the StatefulSet's specification changes.
func (r release) generation() int {
	r.t.Helper()
	var set struct{ Metadata struct{ Generation int } }
	r.plane.call(r.t, http.MethodGet, "/apis/apps/v1/namespaces/"+r.namespace+"/statefulsets/k", "", &set)
	return set.Metadata.Generation
}
