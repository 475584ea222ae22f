package documents

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestTheChartRestoresOnceOnTheFirstPod(t *testing.T) {
	t.Parallel()
	original, backups := t.TempDir(), t.TempDir()
	harness.Start(t, harness.Options{Own: true, DataDir: original})
	harness.Command(t, "backup", "create", backups, "--korvet.redis.data-dir="+original)

	r := render(t, "--set", "peers.restore="+backups+",korvet.storage.remote.path=file://"+t.TempDir())
	root := t.TempDir()
	var paths []string
	for _, mount := range r.init[0].Mounts {
		if mount.Path != "/tmp" { // The test's own directories are there.
			paths = append(paths, mount.Path+"/", filepath.Join(root, mount.Name)+"/")
		}
	}
	local := strings.NewReplacer(paths...).Replace
	write(t, filepath.Join(root, "config", "korvet.yml"), local(r.files["korvet.yml"]))
	r.mountSecrets(t, root)
	if err := os.Symlink(harness.Binary(t), filepath.Join(root, "korvet")); err != nil {
		t.Fatal(err)
	}

	for run, index := range []string{"1", "0", "0"} {
		cmd := exec.Command(r.init[0].Command[0])
		for _, arg := range append(r.init[0].Command[1:], r.init[0].Args...) {
			cmd.Args = append(cmd.Args, local(arg))
		}
		cmd.Dir = filepath.Join(root, "config")
		cmd.Env = []string{r.init[0].Env[0].Name + "=" + index, "PATH=" + root + ":" + os.Getenv("PATH")}

		out, err := cmd.CombinedOutput()
		if restored := strings.Contains(string(out), "Start this member"); err != nil || restored != (run == 1) {
			t.Errorf("run %d, on pod %s: %v\n%s", run, index, err, out)
		}
	}
}
