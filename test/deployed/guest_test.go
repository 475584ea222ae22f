package deployed

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/program"
)

const (
	guestIP = "10.0.2.15"
	sshAddr = "127.0.0.1:22"

	// These addresses are the same inside and outside the guest.
	kafkaAddr = "127.0.0.1:9092"
	httpAddr  = "127.0.0.1:8080"
	s3Addr    = "127.0.0.1:7070"

	// patience bounds every wait for the guest.
	patience = 10 * time.Minute
)

// guest is a Debian machine with a disk of its own and no way out.
type guest struct {
	t    *testing.T
	disk string

	// These are set while the power is on.
	qemu      *exec.Cmd
	ssh       *ssh.Client
	listeners []net.Listener
}

// guestFile returns the path of a file that guest.sh or payload.sh has made.
func guestFile(t *testing.T, name string) string {
	dir := os.Getenv("KORVET_TEST_GUEST")
	if dir == "" {
		t.Skip("needs an emulator: run make test-deployed")
	}
	return filepath.Join(dir, name)
}

func startGuest(t *testing.T) *guest {
	g := &guest{t: t, disk: filepath.Join(t.TempDir(), "disk.qcow2")}
	program.Run(t, "qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", guestFile(t, "disk.img"), g.disk)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(g.logs())
		}
		g.cutPower()
	})

	g.boot()
	return g
}

func (g *guest) consoleFile() string { return g.disk + ".console" }

// logs returns the last lines of the guest's logs, or its console if it has not booted.
func (g *guest) logs() string {
	if g.ssh == nil {
		console, _ := os.ReadFile(g.consoleFile())
		return string(console)
	}

	logs, _ := g.try("journalctl -n 20; tail -n 20 /var/lib/docker/containers/*/*.log /var/log/pods/*/*/*.log 2>/dev/null")
	return logs
}

func (g *guest) boot() {
	const forEmulation = "no_timer_check tsc=reliable cryptomgr.notests init_on_alloc=0 mitigations=off norandmaps " +
		"systemd.default_device_timeout_sec=600 systemd.default_timeout_start_sec=600"
	// DuckDB needs x86-64-v3. Linux does not boot on QEMU's xsave without xsaveopt.
	const cpu = "qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt,+xsave,+xsaveopt,+avx,+avx2,+bmi1,+bmi2,+fma,+f16c,+movbe,+abm"
	qemu := exec.Command("qemu-system-x86_64", "-accel", "tcg", "-cpu", cpu, "-m", "2048",
		"-nodefaults", "-display", "none", "-no-reboot", "-device", "virtio-rng-pci", "-serial", "file:"+g.consoleFile(),
		"-kernel", guestFile(g.t, "vmlinuz"), "-initrd", guestFile(g.t, "initrd.img"),
		"-append", "root=/dev/vda console=ttyS0 quiet net.ifnames=0 "+forEmulation,
		"-drive", "if=virtio,cache=unsafe,file="+g.disk, // The host keeps its power, so it need not sync.
		"-drive", "if=virtio,format=raw,readonly=on,file="+guestFile(g.t, "payload.img"),
		"-nic", "user,model=virtio-net-pci,restrict=on,ipv6=off,hostfwd=tcp:"+sshAddr+"-"+guestIP+":22")
	qemu.Stderr = os.Stderr
	qemu.SysProcAttr = harness.EndWithParent()
	must(g.t, qemu.Start())
	g.qemu = qemu

	await(g.t, func() (err error) {
		g.ssh, err = ssh.Dial("tcp", sshAddr, &ssh.ClientConfig{
			User: "root", HostKeyCallback: ssh.InsecureIgnoreHostKey(),
			Config: ssh.Config{Ciphers: []string{ssh.CipherChaCha20Poly1305}}, // The guest has no instructions for AES.
		})
		return err
	})
	for _, address := range []string{kafkaAddr, httpAddr, s3Addr} {
		g.forward(address, net.Listen, g.ssh.Dial)
	}
}

// forward connects an address on one side of the SSH connection to the same address on the other, until the power is cut.
func (g *guest) forward(address string, listen func(_, _ string) (net.Listener, error), dial func(_, _ string) (net.Conn, error)) {
	listener, err := listen("tcp", address)
	must(g.t, err)
	g.listeners = append(g.listeners, listener)

	relay := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			far, err := dial("tcp", address)
			if err != nil {
				_ = near.Close()
				continue
			}
			go relay(near, far)
			go relay(far, near)
		}
	}()
}

// cutPower loses whatever the guest has not sent to its disk.
func (g *guest) cutPower() {
	if g.qemu == nil {
		return
	}

	_ = g.qemu.Process.Kill()
	_ = g.qemu.Wait()
	for _, listener := range g.listeners {
		_ = listener.Close()
	}
	*g = guest{t: g.t, disk: g.disk}
}

// reboot shuts the guest down in order, which ends QEMU, and boots it again.
func (g *guest) reboot() {
	_, _ = g.try("systemctl reboot") // The connection may end before the command.
	must(g.t, g.qemu.Wait())
	g.cutPower()
	g.boot()
}

// try runs a script as root, until its first failing command.
func (g *guest) try(script string) (string, error) {
	session, err := g.ssh.NewSession()
	if err != nil {
		return "", err
	}
	defer session.Close()

	session.Stdin = strings.NewReader(script)
	out, err := session.CombinedOutput(fmt.Sprintf(`timeout %.0f bash -eo pipefail -c "$(cat)"`, patience.Seconds()))
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// run returns the output of a script that must succeed.
func (g *guest) run(script string) string {
	g.t.Helper()
	g.t.Logf("%s $ %.100s", time.Now().Format(time.TimeOnly), script)
	out, err := g.try(script)
	must(g.t, err)
	return out
}

func (g *guest) expect(script, want string) {
	g.t.Helper()
	if got := g.run(script); got != want {
		g.t.Errorf("%s: got %q, want %q", script, got, want)
	}
}

// await repeats a script until it succeeds.
func (g *guest) await(script string) {
	g.t.Helper()
	await(g.t, func() error {
		_, err := g.try(script)
		return err
	})
}

// await polls slowly, because each attempt takes processor time from what it waits for.
func await(t *testing.T, condition func() error) {
	t.Helper()
	program.Poll(t, 3*time.Second, patience, condition)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
