package documents

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness/kubernetes"
	"github.com/korvet-io/korvet/test/harness/program"
)

// controlPlane has nodes and volumes that exist only in its API.
type controlPlane struct{ *kubernetes.ControlPlane }

// addNode registers a node with room for many pods.
func (k *controlPlane) addNode(t *testing.T, name string) {
	t.Helper()
	const node = `{"metadata": {"name": %[1]q, "labels": {"kubernetes.io/hostname": %[1]q}},
	  "status": {"capacity": {"cpu": "64", "memory": "256Gi", "pods": "100"}}}`
	k.Call(t, http.MethodPost, "/api/v1/nodes", fmt.Sprintf(node, name), nil)
}

// addVolume registers a volume that any node can use.
func (k *controlPlane) addVolume(t *testing.T, name, class string) {
	t.Helper()
	const volume = `{"metadata": {"name": %q}, "spec": {"storageClassName": %q, "capacity": {"storage": "10Gi"},
	  "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/unused"}}}`
	k.Call(t, http.MethodPost, "/api/v1/persistentvolumes", fmt.Sprintf(volume, name, class), nil)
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
	k.Call(t, http.MethodPost, "/api/v1/namespaces",
		`{"metadata": {"name": "`+namespace+`", "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`, nil)
	return release{t: t, plane: k, namespace: namespace}
}

func (r release) try(verb string, args ...string) (string, error) {
	cmd := exec.Command(program.Path(r.t, "helm"), append([]string{verb, "k", "--namespace", r.namespace}, args...)...)
	cmd.Env = r.plane.Variables()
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
	r.plane.Call(r.t, http.MethodGet, r.path(resource), "", &object)
	return object.Data[key]
}

// awaitCount waits until the namespace has a number of pods or of other resources.
func (r release) awaitCount(resources string, want int) {
	r.t.Helper()
	program.Await(r.t, func() error {
		var list struct{ Items []any }
		r.plane.Call(r.t, http.MethodGet, r.path(resources), "", &list)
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
	r.plane.Call(r.t, http.MethodGet, "/apis/apps/v1/namespaces/"+r.namespace+"/statefulsets/k", "", &set)
	return set.Metadata.Generation
}
