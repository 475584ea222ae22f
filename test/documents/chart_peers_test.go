package documents

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
)

func TestTheChartsMembersShareTheirMemory(t *testing.T) {
	t.Parallel()
	for values, want := range map[string][2]int64{
		"replicas=3":                                                   {512, 512},
		"resources.limits.memory=1.5Gi":                                {384, 384},
		"resources.limits.memory=256Mi":                                {1024, 0}, // korvet reads the limit itself
		"resources.limits=null,resources.requests.memory=6G":           {1430, 1430},
		"resources.limits.memory=6Gi,korvet.redis.child-maxmemory=3GB": {1536, 3072},
	} {
		c := render(t, "--set", values).settings(t, 0)
		if got := [2]int64{int64(c.Memory.Budget) >> 20, int64(c.Redis.ChildMaxMemory) >> 20}; got != want {
			t.Errorf("%s: the broker and Redis get %v MB, want %v", values, got, want)
		}
	}
}

func TestTheChartUsesARedisThatIsNamed(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"korvet.redis.uri=redis://mine,replicas=1":                     "redis://mine",
		"korvet.redis.host=mine":                                       "",
		"korvet.redis.sentinel.master=m,korvet.redis.sentinel.nodes=s": "",
	} {
		r := render(t, "--set", values)
		if c := r.settings(t, 0); c.Redis.URI != want || c.Redis.Peers.Enabled() || r.volumes > 0 || r.secret != "" {
			t.Errorf("%s: %d volumes, the secret %q and the settings\n%s", values, r.volumes, r.secret, r.files)
		}
	}
}

func TestPodsWhoseSecretNamesNoRedisStartNoneOfTheirOwn(t *testing.T) {
	t.Parallel()
	r := render(t, "--set", "peers.enabled=false,environmentSecret=e")
	if c := r.settings(t, 0); !c.Redis.Configured || c.Redis.URI != "" {
		t.Errorf("the settings are\n%s", r.files)
	}
}

func TestTheChartRefusesClustersThatCannotWork(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"replicas=2":                                       "needs all of its 3 members",
		"peers.members=4,replicas=4":                       "must be 3, 5 or 7",
		"peers.enabled=yes":                                "must be auto, true or false",
		"peers.antiAffinity=soft":                          "must be required or preferred",
		"korvet.broker.port=9093":                          "choose another peers.port",
		"korvet.redis.data-dir=/tmp":                       "the chart sets korvet.redis.data-dir",
		"peers.enabled=false":                              "set korvet.redis.uri",
		"korvet.redis.password=p":                          "set korvet.redis.uri",
		"korvet.storage.local.redis.uri=redis://second":    "set korvet.redis.uri",
		"korvet.console.allowed-hosts=a":                   "move korvet.console.allowed-hosts",
		"peers.enabled=true,korvet.redis.uri=redis://mine": "contradicts korvet.redis.uri",
	} {
		out, err := exec.Command(program.Path(t, "helm"), "template", chart, "--set", values).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v\n%s", values, err, out)
		}
	}
}

func TestTheChartKeepsANumericImageTag(t *testing.T) {
	t.Parallel()
	for _, tag := range []string{"20260131", "0", "1.5", `"1.10"`} {
		want := "korvet:" + strings.Trim(tag, `"`)
		if got := render(t, "--values", tempFile(t, "image: {tag: "+tag+"}")).pod.Image; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if got := render(t, "--set", "image.tag=20260131120000123").pod.Image; got != "korvet:20260131120000123" {
		t.Errorf("got %s", got)
	}
}

// Directories stand in for the pods' volumes, and loopback ports for their names. The fourth pod is no member.
func TestTheChartsContainersFormACluster(t *testing.T) {
	t.Parallel()
	r := render(t, "--set", "replicas=4")
	if r.volumes != 1 {
		t.Fatalf("%d volumes", r.volumes)
	}
	var pods []ports
	var names []string
	for index := range 4 {
		pods = append(pods, freePorts(t))
		host := fmt.Sprintf("k-%d.k-brokers.n.svc.cluster.local", index)
		names = append(names, host+":9093", "127.0.0.1:"+pods[index].peer, host, "127.0.0.1")
	}
	commands := make([]func(stdin string, args ...string) *exec.Cmd, len(pods))
	for index, p := range pods {
		root := t.TempDir()
		var paths []string
		for _, mount := range r.pod.Mounts {
			paths = append(paths, mount.Path+"/", filepath.Join(root, mount.Name)+"/")
		}
		local := strings.NewReplacer(append(paths, names...)...).Replace
		write(t, filepath.Join(root, "config", "korvet.yml"), local(r.files["korvet.yml"]))
		r.mountSecrets(t, root)
		args, env := r.process(index)
		commands[index] = func(stdin string, args ...string) *exec.Cmd {
			cmd := exec.Command(harness.Binary(t))
			cmd.Dir = filepath.Join(root, "config")
			cmd.Stdin = strings.NewReader(stdin)
			cmd.Env = append(p.variables(), "PATH="+os.Getenv("PATH"), "KORVET_BOOTSTRAP_SERVER=127.0.0.1:"+p.kafka)
			for _, variable := range env {
				cmd.Env = append(cmd.Env, local(variable))
			}
			for _, arg := range args {
				cmd.Args = append(cmd.Args, local(arg))
			}
			return cmd
		}
		program.Start(t, commands[index]("", args...))
		t.Cleanup(func() {
			_, err := os.Stat(filepath.Join(root, "data", "data", "redis.json"))
			if isMember := index < 3; (err == nil) != isMember {
				t.Errorf("the Redis in the volume of pod %d: %v", index, err)
			}
		})
	}
	for _, p := range pods {
		program.AwaitOK(t, "https://127.0.0.1:"+p.http+"/readyz")
	}

	const trust = "--tls-ca-file=/etc/korvet-tls/ca.crt"
	if out, err := commands[0]("", "topics", "list", trust, "--timeout=5s").CombinedOutput(); err == nil {
		t.Errorf("a client without a login got %s", out)
	}
	for index, p := range pods {
		login := commands[index]("", "profile", "create", "admin", "-b", "127.0.0.1:"+p.kafka, trust,
			"--sasl-username=admin", "--sasl-password-file=/etc/korvet-admin/password")
		if out, err := login.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}

	if out, err := commands[3]("hello\n", "produce", "greetings").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var complaints strings.Builder
	consume := commands[0]("", "consume", "greetings", "--exit-at-end")
	consume.Stderr = &complaints
	if out, err := consume.Output(); err != nil || string(out) != "hello\n" {
		t.Errorf("%v: %s%s", err, out, &complaints)
	}
	if out, err := commands[1]("", "cluster", "info").CombinedOutput(); err != nil || !strings.Contains(string(out), ":"+pods[3].kafka) {
		t.Errorf("%v: %s", err, out)
	}
}
