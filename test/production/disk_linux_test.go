package production

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// privateMounts is set for a test that runs in its own mount namespace.
const privateMounts = "KORVET_TEST_PRIVATE_MOUNTS"

// smallDisk returns a file system of a size. Outside a private namespace it runs the test in one, and returns "".
func smallDisk(t *testing.T, size string) string {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	dir := t.TempDir()
	if os.Getenv(privateMounts) != "" {
		if err := unix.Mount("none", dir, "tmpfs", 0, "size="+size); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
		return dir
	}
	if err := exec.Command("unshare", "-rm", "mount", "-t", "tmpfs", "none", dir).Run(); err != nil {
		harness.MissingPrerequisite(t, "this machine does not let the test mount a file system: %v", err)
	}
	inner := exec.Command("unshare", "-rm", os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	inner.Env = append(os.Environ(), privateMounts+"=1", "KORVET_TEST_BINARY="+harness.Binary(t))
	if out, err := inner.CombinedOutput(); err != nil || !bytes.Contains(out, []byte("--- PASS")) {
		t.Errorf("%v\n%s", err, out)
	}
	return ""
}

func fillDisk(t *testing.T, dir string) {
	f, err := os.Create(filepath.Join(dir, "another-program"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := io.Copy(f, rand.NewChaCha8([32]byte{})); !errors.Is(err, unix.ENOSPC) {
		t.Fatal(err)
	}
}

// overflowOnto starts a broker in a directory, and has 90 MB overflow to its tier.
func overflowOnto(t *testing.T, dir string) (*harness.Broker, *harness.Job) {
	b := harness.Start(t, harness.Options{Own: true, DataDir: dir, Args: []string{"--korvet.redis.child-maxmemory=24MB"}})
	job := autoJob([]string{b.Addr}, "events", hexValues(1000))
	job.Produce(t, 90e6)
	return b, job
}

func TestBrokerStartsOnAFullDiskAndTrimmingFreesIt(t *testing.T) {
	disk := smallDisk(t, "200m")
	if disk == "" {
		return
	}
	b, job := overflowOnto(t, disk+"/data")
	b.Stop()
	fillDisk(t, disk)
	b.Launch()
	b.AwaitReady()
	awaitPage(t, b, "/readyz", "records are refused", true)
	job.Verify(t)

	var trim kadm.Offsets
	trim.AddOffset(job.Topic, 0, int64(job.Records-100), -1)
	trimmed, err := kadm.NewClient(manualClient(t, job.Seeds)).DeleteRecords(t.Context(), trim)
	if err = errors.Join(err, trimmed.Error()); err != nil {
		t.Fatal(err)
	}
	awaitPage(t, b, "/readyz", "records are refused", false)
	next := autoJob(job.Seeds, "next", job.Value)
	next.Produce(t, 100_000)
	next.Verify(t)
}

func TestBrokerStartsOnAReadOnlyTierAndADamagedAppendOnlyFile(t *testing.T) {
	disk := smallDisk(t, "400m")
	if disk == "" {
		return
	}
	b, job := overflowOnto(t, disk)
	b.Stop()
	tier := disk + "/tier"
	err := errors.Join(unix.Mount(tier, tier, "", unix.MS_BIND, ""),
		unix.Mount("", tier, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, ""))
	if err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(disk + "/appendonlydir/*.incr.aof")
	aof := append([]string{disk + "/appendonly.aof"}, files...)[len(files)]
	info, err := os.Stat(aof)
	if err != nil || os.Truncate(aof, info.Size()+4096) != nil {
		t.Fatalf("cannot add zeros to %s: %v", aof, err)
	}
	b.Launch()
	b.AwaitReady()
	job.Verify(t)
	redistest.Eventually(t, "a copy of the damaged end", func() bool { return len(redisproc.DamagedEnds(disk)) == 1 })
	expectOutput(t, []string{"--korvet.redis.data-dir=" + disk, httpPortFlag(b), "--korvet.http.host=127.0.0.1"},
		"doctor", "the directory is read-only", "damaged end")
	if _, err := kadm.NewClient(manualClient(t, job.Seeds)).DeleteTopic(t.Context(), job.Topic); err != nil {
		t.Error(err)
	}
}

func httpPortFlag(b *harness.Broker) string {
	_, port, _ := strings.Cut(b.HTTPAddr, ":")
	return "--korvet.http.port=" + port
}
