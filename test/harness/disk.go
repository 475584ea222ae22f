package harness

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// Disk is an ext4 file system of its own, to inject faults into. It ends with the test.
type Disk struct {
	t     testing.TB
	root  string
	image string
}

// NewDisk mounts a sparse file. That needs Linux, root, util-linux and e2fsprogs.
func NewDisk(t testing.TB, bytes int64) *Disk {
	t.Helper()
	d := &Disk{t: t, root: t.TempDir(), image: filepath.Join(t.TempDir(), "image")}

	const script = `truncate -s "$0" "$1" && mkfs.ext4 -q -m 0 "$1" && mount -o loop "$1" "$2"`
	if err := runTool("", "sh", "-c", script, strconv.FormatInt(bytes, 10), d.image, d.root); err != nil {
		MissingPrerequisite(t, "cannot mount a file system, which needs root and e2fsprogs: %v", err)
	}
	t.Cleanup(func() { d.must(runTool("", "umount", "--lazy", d.root)) })
	return d
}

// DataDir returns a directory on the disk, which may not exist yet.
func (d *Disk) DataDir() string { return filepath.Join(d.root, "data") }

// LoseUnsynced drops what has not been synced, as a power failure does. No process may be using the disk.
func (d *Disk) LoseUnsynced() {
	d.t.Helper()
	const shutDown, withoutFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN and EXT4_GOING_FLAGS_NOLOGFLUSH
	root, err := os.Open(d.root)
	d.must(err)
	d.must(errors.Join(unix.IoctlSetPointerInt(int(root.Fd()), shutDown, withoutFlush), root.Close()))

	// A killed process releases its files a moment after its locks.
	redistest.Eventually(d.t, "the disk to be unused", func() bool { return runTool("", "umount", d.root) == nil })

	// A mount namespace that another test has created may still hold the stopped file system, and "mount -o loop" would
	// reuse its device. The new device is detached once it is unmounted.
	const mountOnNewDevice = `device=$(losetup --find --show "$0") && mount "$device" "$1" && losetup --detach "$device"`
	d.must(runTool("", "sh", "-c", mountOnNewDevice, d.image, d.root))
}

// Hang blocks all writes. A process that waits for one cannot be killed, so the hang also ends if the test dies.
func (d *Disk) Hang() (end func()) {
	d.t.Helper()
	cmd := exec.Command("sh", "-c", `fsfreeze -f "$0" || exit; echo; read _; fsfreeze -u "$0"`, d.root)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	thaw, inErr := cmd.StdinPipe()
	frozen, outErr := cmd.StdoutPipe()
	d.must(errors.Join(inErr, outErr, cmd.Start()))

	end = sync.OnceFunc(func() { d.must(errors.Join(thaw.Close(), cmd.Wait())) })
	d.t.Cleanup(end)
	_, err := bufio.NewReader(frozen).ReadByte()
	d.must(err)
	return end
}

// Fill takes the free space up to a rest, as another program would.
func (d *Disk) Fill(rest int64) (end func()) {
	d.t.Helper()
	var s syscall.Statfs_t
	d.must(syscall.Statfs(d.root, &s))
	free := int64(s.Bavail) * int64(s.Bsize)

	// If Redis has taken some of the space meanwhile, fallocate fails and keeps what it got.
	path := filepath.Join(d.root, "filler")
	err := runTool("", "fallocate", "--length", strconv.FormatInt(free-rest, 10), path)
	if err != nil && !strings.Contains(err.Error(), "No space left") {
		d.t.Fatal(err)
	}
	return func() { d.must(os.Remove(path)) }
}

func (d *Disk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}
