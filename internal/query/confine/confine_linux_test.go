package confine

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// The test binary is also the confined program.
func TestMain(m *testing.M) {
	Enter()
	if len(os.Args) != 3 || os.Args[1] != "try" {
		os.Exit(m.Run())
	}

	var s surroundings
	_ = json.Unmarshal([]byte(os.Args[2]), &s)
	works := map[string]bool{}
	for name, try := range s.attempts() {
		works[name] = try() == nil
	}
	_ = json.NewEncoder(os.Stdout).Encode(works)
}

// surroundings are what a test has set up for the program to try.
type surroundings struct {
	Allowed, Scratch, Private   string // folders
	AllowedPort, Port, Datagram int
	Descriptor                  int
}

func (s surroundings) attempts() map[string]func() error {
	read := func(name string) func() error {
		return func() error {
			_, err := os.ReadFile(name)
			return err
		}
	}
	dial := func(network string, address ...any) func() error {
		return func() error {
			_, err := net.Dial(network, fmt.Sprint(address...))
			return err
		}
	}

	return map[string]func() error{
		"allowed file": read(s.Allowed + "/file"),
		"allowed port": dial("tcp4", "127.0.0.1:", s.AllowedPort),
		"allowed scratch": func() error {
			return errors.Join(os.WriteFile(s.Scratch+"/new", []byte("rows"), 0o600), os.Remove(s.Scratch+"/new"))
		},

		"read":                 read(s.Private + "/file"),
		"read through /proc":   read("/proc/self/root" + s.Private + "/file"),
		"parent's environment": read(fmt.Sprintf("/proc/%d/environ", os.Getppid())),
		"write":                func() error { return os.WriteFile(s.Allowed+"/file", nil, 0o600) },
		"create":               func() error { return os.WriteFile(s.Allowed+"/new", nil, 0o600) },
		"delete":               func() error { return os.Remove(s.Private + "/spare") },
		"link from scratch":    func() error { return os.Symlink(s.Private, s.Scratch+"/link") },
		"chmod":                func() error { return os.Chmod(s.Private+"/file", 0o644) },
		"TCP":                  dial("tcp4", "127.0.0.1:", s.Port),
		"UDP":                  dial("udp4", "127.0.0.1:", s.Datagram),
		"Unix socket":          dial("unix", s.Private+"/socket"),
		"signal":               func() error { return syscall.Kill(os.Getppid(), 0) },
		"parent's limits":      func() error { return unix.Prlimit(os.Getppid(), unix.RLIMIT_NOFILE, nil, new(unix.Rlimit)) },
		"new process":          exec.Command(os.Args[0], "-test.list=^$").Run,
		"inherited descriptor": func() error { return syscall.Fstat(s.Descriptor, new(syscall.Stat_t)) },
		"inherited variable": func() error {
			if len(os.Environ()) == 0 {
				return errors.New("no variables")
			}
			return nil
		},
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func setUp(t *testing.T) surroundings {
	s := surroundings{Allowed: t.TempDir(), Scratch: t.TempDir(), Private: t.TempDir()}
	for _, name := range []string{s.Allowed + "/file", s.Private + "/file", s.Private + "/spare"} {
		_ = must(os.Create(name)).Close()
	}

	listen := func(network, address string) net.Addr {
		l := must(net.Listen(network, address))
		t.Cleanup(func() { _ = l.Close() })
		return l.Addr()
	}
	s.AllowedPort = listen("tcp4", "127.0.0.1:0").(*net.TCPAddr).Port
	s.Port = listen("tcp4", "127.0.0.1:0").(*net.TCPAddr).Port
	listen("unix", s.Private+"/socket")

	datagrams := must(net.ListenPacket("udp4", "127.0.0.1:0"))
	s.Datagram = datagrams.LocalAddr().(*net.UDPAddr).Port
	s.Descriptor = must(unix.FcntlInt(os.Stdin.Fd(), unix.F_DUPFD, 200)) // It stays open across exec.
	t.Cleanup(func() {
		_ = datagrams.Close()
		_ = syscall.Close(s.Descriptor)
	})
	return s
}

func TestAProgramGetsOnlyWhatItsPolicyNames(t *testing.T) {
	if err := Check(); err != nil {
		t.Skip(err)
	}
	s := setUp(t)
	args := []string{"try", string(must(json.Marshal(s)))}
	policy := Policy{Program: must(os.Executable()), Folders: []string{s.Allowed}, Scratch: s.Scratch, Port: uint16(s.AllowedPort)}
	try := func(cmd *exec.Cmd) (works map[string]bool) {
		out, err := cmd.CombinedOutput()
		if err != nil || json.Unmarshal(out, &works) != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return works
	}

	confined := try(must(policy.Command(args...)))
	control := try(exec.Command(policy.Program, args...))
	for name := range s.attempts() {
		if !control[name] {
			t.Errorf("%s: it fails even without a policy", name)
		}
		if want := strings.HasPrefix(name, "allowed"); confined[name] != want {
			t.Errorf("%s: works %t, want %t", name, confined[name], want)
		}
	}
}

func TestAProgramGivesWayToOthers(t *testing.T) {
	policy := Policy{Program: must(exec.LookPath("cat"))}
	out, err := must(policy.Command("/proc/self/oom_score_adj", "/proc/self/stat")).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	const niceField = 19
	var score, nice int
	fields := strings.Fields(string(out))
	must(fmt.Sscan(fields[0]+" "+fields[niceField], &score, &nice))
	if score != 1000 || nice < niceness {
		t.Errorf("oom_score_adj %d, nice %d", score, nice)
	}
}
