package documents

import (
	"bytes"
	"encoding/base64"
	"io"
	"os/exec"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/test/harness/program"
)

const chart = deployDir + "helm/korvet"

// manifest has the fields of the chart's resources that the tests read.
type manifest struct {
	Kind     string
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
		Claims   []any `yaml:"volumeClaimTemplates"`
		Template struct {
			Spec struct {
				Containers []container
				Init       []container `yaml:"initContainers"`
			}
		}
	}
}

type container struct {
	Image   string
	Command []string
	Args    []string
	Mounts  []struct {
		Name string
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
	Env []struct {
		Name, Value string
		From        struct {
			Field struct {
				Path string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
		} `yaml:"valueFrom"`
	}
}

// rendering is the output of the chart for the release k in the namespace n.
type rendering struct {
	files    map[string]string            // of the ConfigMap
	secret   string                       // of the peers, in base64; empty if none is generated
	secrets  map[string]map[string]string // the data of all Secrets, by their names
	pod      container
	init     []container
	volumes  int      // claimed by each pod
	external manifest // the Service of the pod with index 2
}

func render(t *testing.T, args ...string) (r rendering) {
	t.Helper()
	rendered := program.Run(t, "helm", append([]string{"template", "k", chart, "--namespace", "n"}, args...)...)
	r.secrets = map[string]map[string]string{}
	for manifests := yaml.NewDecoder(bytes.NewReader(rendered)); ; {
		var m manifest
		if err := manifests.Decode(&m); err == io.EOF {
			return r
		} else if err != nil {
			t.Fatal(err)
		}
		switch {
		case m.Kind == "ConfigMap" && m.Metadata.Name == "k":
			r.files = m.Data
		case m.Kind == "Secret":
			r.secrets[m.Metadata.Name] = m.Data
			r.secret = r.secrets["k-peers"]["secret"]
		case m.Kind == "StatefulSet":
			r.pod = m.Spec.Template.Spec.Containers[0]
			r.init = m.Spec.Template.Spec.Init
			r.volumes = len(m.Spec.Claims)
		case m.Spec.Selector["apps.kubernetes.io/pod-index"] == "2":
			r.external = m
		}
	}
}

// mountSecrets writes each Secret into a folder of root that has the name of its volume.
func (r rendering) mountSecrets(t *testing.T, root string) {
	t.Helper()
	for name, data := range r.secrets {
		for key, encoded := range data {
			content, err := base64.StdEncoding.DecodeString(encoded)
			if err != nil {
				t.Fatal(err)
			}
			write(t, filepath.Join(root, strings.TrimPrefix(name, "k-"), key), string(content))
		}
	}
}

// process returns the arguments and the variables of a pod on a node at 192.0.2.7.
func (r rendering) process(index int) (args, env []string) {
	expand := strings.NewReplacer("$(KORVET_BROKER_ID)", strconv.Itoa(index)).Replace
	fields := map[string]string{"metadata.labels['apps.kubernetes.io/pod-index']": strconv.Itoa(index), "status.hostIP": "192.0.2.7"}
	for _, arg := range r.pod.Args {
		args = append(args, expand(arg))
	}
	for _, v := range r.pod.Env {
		env = append(env, v.Name+"="+expand(v.Value)+fields[v.From.Field.Path])
	}
	return args, env
}

func (r rendering) settings(t *testing.T, index int) *config.Config {
	t.Helper()
	args, env := r.process(index)
	root := t.TempDir()
	r.mountSecrets(t, root)

	settings := strings.ReplaceAll(r.files[path.Base(args[2])], "/etc/korvet-admin/", root+"/admin/")
	return mustLoad(t, config.Sources{File: tempFile(t, settings), Env: env})
}

// renderChart returns the settings and the external Service of the pod with index 2.
func renderChart(t *testing.T, values string) (*config.Config, manifest) {
	t.Helper()
	program.Run(t, "helm", "lint", "--strict", chart, "--set", values)
	r := render(t, "--set", values)
	return r.settings(t, 2), r.external
}

func TestTheChartRendersValidSettings(t *testing.T) {
	c, _ := renderChart(t, "environmentSecret=e,mountedSecrets={tls},podAnnotations.a=b,korvet.storage.remote.path=s3://bucket")
	if c.Broker.ID != 2 || c.Broker.AdvertisedHost != "k-2.k-brokers.n.svc.cluster.local" ||
		c.Storage.Remote.Path != "s3://bucket" || len(c.Broker.ExtraListeners) > 0 {
		t.Errorf("broker %d at %s, tables in %q", c.Broker.ID, c.Broker.AdvertisedHost, c.Storage.Remote.Path)
	}
}

func TestTheChartServesThePostgresPortIfItIsSet(t *testing.T) {
	if c, _ := renderChart(t, "korvet.postgres.port=5433"); c.Postgres.Port != 5433 {
		t.Errorf("the port is %d", c.Postgres.Port)
	}

	for values, want := range map[string]int{"korvet.postgres.port=5433": 2, "korvet.postgres.port=-1": 0, "replicas=3": 0} {
		out := program.Run(t, "helm", "template", chart, "--set", values)
		if got := strings.Count(string(out), "{name: postgres, "); got != want {
			t.Errorf("with %s, the port is in %d of the Service and the pod", values, got)
		}
	}
}

func TestTheChartAdvertisesEachBrokersLoadBalancer(t *testing.T) {
	c, service := renderChart(t, "external.enabled=true,external.host=kafka-{id}.example.com,"+
		"external.annotations.dns=kafka-{id},external.listener.sasl.enabled=true,korvet.allow-anonymous=true")
	l := c.Broker.ExtraListeners[0]
	if l.AdvertisedHost != "kafka-2.example.com" || l.AdvertisedPort != service.Spec.Ports[0].Port || l.Port != 9094 ||
		!l.SASL.Enabled || c.Broker.Listeners()[0].SASL.Enabled || service.Metadata.Annotations["dns"] != "kafka-2" {
		t.Errorf("listener %+v behind %+v", l, service)
	}
}

func TestTheChartAdvertisesEachBrokersNodePort(t *testing.T) {
	c, service := renderChart(t, "external.enabled=true,external.type=NodePort,external.allowAnonymous=true,"+
		"korvet.allow-anonymous=true,korvet.redis.uri=redis://r,korvet.broker.listeners[0].name=own,korvet.broker.listeners[0].port=9093")
	l := c.Broker.ExtraListeners[1]
	if l.AdvertisedHost != "192.0.2.7" || l.AdvertisedPort != 31092 || service.Spec.Ports[0].NodePort != 31092 {
		t.Errorf("listener %+v behind %+v", l, service)
	}
}

func TestTheChartRefusesExternalAccessThatCannotWork(t *testing.T) {
	for values, want := range map[string]string{
		"external.host=kafka-{id},korvet.allow-anonymous=true": "would need no login",
		"external.type=NodePort":                               "list them in security.hosts",
		"external.host=kafka":                                  "must name each broker's load balancer",
		"external.type=ClusterIP":                              "must be LoadBalancer or NodePort",
	} {
		out, err := exec.Command(program.Path(t, "helm"), "template", chart, "--set", "external.enabled=true,"+values).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v\n%s", values, err, out)
		}
	}
}
