package documents

import (
	"bytes"
	"io"
	"os/exec"
	"path"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/korvet-io/korvet/internal/config"
)

const chart = deployDir + "helm/korvet"

// manifest has the fields of the chart's resources that the tests read.
type manifest struct {
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Data map[string]string
	Spec struct {
		Selector map[string]any
		Ports    []struct {
			Port     int
			NodePort int `yaml:"nodePort"`
		}
		Template struct {
			Spec struct{ Containers []container }
		}
	}
}

type container struct {
	Args []string
	Env  []struct {
		Name, Value string
		From        struct {
			Field struct {
				Path string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
		} `yaml:"valueFrom"`
	}
}

// renderChart returns the settings and the external Service of the pod with index 2, on a node at 192.0.2.7.
func renderChart(t *testing.T, values string) (*config.Config, manifest) {
	t.Helper()
	deployTool(t, "helm", "lint", "--strict", chart, "--set", values)
	rendered := deployTool(t, "helm", "template", "k", chart, "--namespace", "n", "--set", values)
	var files map[string]string
	var pod container
	var service manifest
	for manifests := yaml.NewDecoder(bytes.NewReader(rendered)); ; {
		var m manifest
		if err := manifests.Decode(&m); err == io.EOF {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		switch containers := m.Spec.Template.Spec.Containers; {
		case m.Data != nil:
			files = m.Data
		case len(containers) > 0:
			pod = containers[0]
		case m.Spec.Selector["apps.kubernetes.io/pod-index"] == "2":
			service = m
		}
	}
	expand := strings.NewReplacer("$(KORVET_BROKER_ID)", "2").Replace
	fields := map[string]string{"metadata.labels['apps.kubernetes.io/pod-index']": "2", "status.hostIP": "192.0.2.7"}
	sources := config.Sources{File: tempFile(t, files[path.Base(expand(pod.Args[2]))])}
	for _, v := range pod.Env {
		sources.Env = append(sources.Env, v.Name+"="+expand(v.Value)+fields[v.From.Field.Path])
	}
	return mustLoad(t, sources), service
}

func TestTheChartRendersValidSettings(t *testing.T) {
	c, _ := renderChart(t, "environmentSecret=e,mountedSecrets={tls},podAnnotations.a=b,korvet.storage.remote.path=s3://bucket")
	if c.Broker.ID != 2 || c.Broker.AdvertisedHost != "k-2.k-brokers.n.svc.cluster.local" ||
		c.Storage.Remote.Path != "s3://bucket" || len(c.Broker.ExtraListeners) > 0 {
		t.Errorf("broker %d at %s, tables in %q", c.Broker.ID, c.Broker.AdvertisedHost, c.Storage.Remote.Path)
	}
}

func TestTheChartAdvertisesEachBrokersLoadBalancer(t *testing.T) {
	c, service := renderChart(t, "external.enabled=true,external.host=kafka-{id}.example.com,"+
		"external.annotations.dns=kafka-{id},external.listener.sasl.enabled=true")
	l := c.Broker.ExtraListeners[0]
	if l.AdvertisedHost != "kafka-2.example.com" || l.AdvertisedPort != service.Spec.Ports[0].Port || l.Port != 9094 ||
		!l.SASL.Enabled || c.Broker.Listeners()[0].SASL.Enabled || service.Metadata.Annotations["dns"] != "kafka-2" {
		t.Errorf("listener %+v behind %+v", l, service)
	}
}

func TestTheChartAdvertisesEachBrokersNodePort(t *testing.T) {
	c, service := renderChart(t, "external.enabled=true,external.type=NodePort,external.allowAnonymous=true,"+
		"korvet.broker.listeners[0].name=own,korvet.broker.listeners[0].port=9093")
	l := c.Broker.ExtraListeners[1]
	if l.AdvertisedHost != "192.0.2.7" || l.AdvertisedPort != 31092 || service.Spec.Ports[0].NodePort != 31092 {
		t.Errorf("listener %+v behind %+v", l, service)
	}
}

func TestTheChartRefusesExternalAccessThatCannotWork(t *testing.T) {
	for values, want := range map[string]string{
		"external.host=kafka-{id}": "would need no login",
		"external.host=kafka":      "must name each broker's load balancer",
		"external.type=ClusterIP":  "must be LoadBalancer or NodePort",
	} {
		out, err := exec.Command(deployToolPath(t, "helm"), "template", chart, "--set", "external.enabled=true,"+values).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v\n%s", values, err, out)
		}
	}
}
