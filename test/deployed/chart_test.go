package deployed

import (
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"testing"

	"github.com/korvet-io/korvet/test/harness/kubernetes"
	"github.com/korvet-io/korvet/test/harness/program"
)

var nodeFiles = map[string]string{
	"/etc/kubelet.json": `{"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
	  "clusterDomain": "cluster.local", "clusterDNS": ["` + guestIP + `"],
	  "enableServer": false, "localStorageCapacityIsolation": false, "runtimeRequestTimeout": "10m"}`,
	"/etc/cni/net.d/pods.conf": `{"cniVersion": "0.4.0", "name": "pods", "type": "bridge", "isDefaultGateway": true,
	  "ipam": {"type": "host-local", "subnet": "10.88.0.0/24"}}`,
	"/etc/Corefile":    ". {\n kubernetes cluster.local {\n kubeconfig /etc/kubeconfig test\n }\n}",
	"/etc/resolv.conf": "nameserver " + guestIP,
}

// join makes the guest the only node of a cluster, with its DNS server and korvet's image.
func (g *guest) join(plane *kubernetes.ControlPlane) {
	const write = "install -D -m 644 /dev/stdin %s <<<'%s'"
	g.run(fmt.Sprintf(write, "/etc/kubeconfig", plane.Kubeconfig()))
	for path, content := range nodeFiles {
		g.run(fmt.Sprintf(write, path, content))
	}
	g.forward(plane.Addr(), g.ssh.Listen, net.Dial)

	g.run("systemctl start containerd; ctr --namespace k8s.io images import /payload/kubernetes.tar")
	g.run("ctr --namespace k8s.io images tag docker.io/library/korvet:{latest,test}") // A kubelet always pulls "latest".
	g.run("systemd-run /payload/coredns -conf /etc/Corefile")
	g.run("systemd-run /payload/kubelet --config /etc/kubelet.json --kubeconfig /etc/kubeconfig --housekeeping-interval 50s --node-ip " + guestIP)
}

// The guest is too slow for the three members of a replicated cluster, so the pod uses a Redis on its node.
func TestOnePodOfTheChartIsReplacedByAnUpgrade(t *testing.T) {
	const stranger = " -b korvet-brokers.default.svc.cluster.local:9092 --tls-ca-file /root/ca.crt"
	const admin = stranger + " --sasl-username admin --sasl-password-file /root/password"
	g := startGuest(t)
	g.run("for deb in /pool/*.deb; do dpkg -x $deb /; done; systemd-run redis-server --protected-mode no --appendonly yes --dir /tmp")
	plane := kubernetes.Start(t)
	g.join(plane)

	for _, revision := range []string{"first", "second"} {
		helm := exec.Command(program.Path(t, "helm"), "upgrade", "--install", "korvet", "../../deploy/helm/korvet",
			"--set", "image.tag=test,replicas=1,resources.requests.cpu=500m,resources.requests.memory=500Mi",
			"--set", "korvet.redis.uri=redis://"+guestIP+",podAnnotations.revision="+revision)
		helm.Env = plane.Variables()
		if out, err := helm.CombinedOutput(); err != nil {
			t.Fatalf("helm: %v\n%s", err, out)
		}

		awaitPod(t, plane, revision)
		g.await("getent hosts korvet-brokers.default.svc.cluster.local")
		if revision == "first" { // The upgrade must keep both.
			g.copySecret(t, plane, "korvet-admin", "password")
			g.copySecret(t, plane, "korvet-tls", "ca.crt")
		}
		g.run("echo " + revision + " | /payload/korvet produce trips" + admin)
	}
	g.expect("/payload/korvet consume trips --from-beginning --exit-at-end 2>/dev/null"+admin, "first\nsecond")
	g.run("! /payload/korvet topics list" + stranger)
}

// copySecret writes one entry of a Secret to a file in the guest's /root.
func (g *guest) copySecret(t *testing.T, plane *kubernetes.ControlPlane, name, key string) {
	var secret struct{ Data map[string]string }
	plane.Call(t, http.MethodGet, "/api/v1/namespaces/default/secrets/"+name, "", &secret)
	g.run("base64 -d >/root/" + key + " <<<" + secret.Data[key])
}

// awaitPod waits until the pod of a revision is ready. No probe may have restarted it.
func awaitPod(t *testing.T, plane *kubernetes.ControlPlane, revision string) {
	await(t, func() error {
		var pod struct {
			Metadata struct{ Annotations struct{ Revision string } }
			Status   struct {
				ContainerStatuses [1]struct {
					Ready        bool
					RestartCount int
					State        any
				}
			}
		}
		if err := plane.Try(t, http.MethodGet, "/api/v1/namespaces/default/pods/korvet-0", "", &pod); err != nil {
			return err
		}

		container := pod.Status.ContainerStatuses[0]
		if container.RestartCount > 0 {
			t.Fatalf("the container was restarted: %+v", pod)
		}
		if pod.Metadata.Annotations.Revision != revision || !container.Ready {
			return fmt.Errorf("the %s pod is not ready: %+v", revision, pod)
		}
		return nil
	})
}
