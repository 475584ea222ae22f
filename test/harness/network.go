package harness

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The last bytes of the addresses in a Network. Machines count from 1.
const (
	testHostByte = 100
	routerByte   = 254
)

// Network gives each machine a network namespace. A router, in a further namespace, connects them with each other and
// with the test, and with nothing else. It ends with the test.
type Network struct {
	t      testing.TB
	subnet int           // the third byte of its addresses
	cuts   map[Route]int // how many cuts include a route
	names  *NameServer   // nil unless ServeNames was called
}

// Route is one direction of the link between two machines.
type Route struct{ From, To int }

// NewNetwork creates the namespaces of a number of machines. That needs Linux, root and iproute2.
func NewNetwork(t testing.TB, machines int) *Network {
	t.Helper()
	if runtime.GOOS != "linux" {
		MissingPrerequisite(t, "network namespaces need Linux")
	}
	if _, err := exec.LookPath("nsenter"); err != nil {
		MissingPrerequisite(t, "cannot enter network namespaces: %v", err)
	}
	n := &Network{t: t, cuts: map[Route]int{}}
	if err := n.startRouter(); err != nil {
		MissingPrerequisite(t, "cannot make network namespaces, which needs root and iproute2: %v", err)
	}
	if err := n.connect("", n.name("test"), testHostByte); err != nil {
		MissingPrerequisite(t, "cannot connect network namespaces: %v", err)
	}
	// A namespace that still has sockets outlives its name, and with it this link and its route.
	t.Cleanup(func() { n.report(ip("", "link delete "+n.name("test"))) })
	for id := range machines {
		n.must(n.addNamespace(n.name(id)))
		n.must(ip(n.name(id), "link set lo up"))
		n.must(n.connect(n.name(id), "eth0", id+1))
	}
	return n
}

// startRouter chooses a subnet. The name of the router's namespace reserves it against other tests.
func (n *Network) startRouter() error {
	for _, subnet := range rand.Perm(256) {
		n.subnet = subnet
		if n.overlapsLocalNetwork() {
			continue
		}
		err := n.addNamespace(n.name("router"))
		if err != nil && strings.Contains(err.Error(), "File exists") {
			continue
		}
		if err != nil {
			return err
		}
		return runTool("", "nsenter", n.enter("router"), "sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward")
	}
	return fmt.Errorf("no subnet like that of %s is free", n.TestHost())
}

func (n *Network) overlapsLocalNetwork() bool {
	addresses, err := net.InterfaceAddrs()
	n.must(err)
	for _, address := range addresses {
		local, ok := address.(*net.IPNet)
		if ok && local.Contains(net.ParseIP(n.TestHost())) {
			return true
		}
	}
	return false
}

func (n *Network) addNamespace(name string) error {
	if err := runTool("", "ip", "netns", "add", name); err != nil {
		return err
	}
	n.t.Cleanup(func() { n.report(runTool("", "ip", "netns", "delete", name)) })
	return nil
}

// connect links a namespace, or the test's own with "", to the router.
func (n *Network) connect(namespace, device string, lastByte int) error {
	own, router := n.address(lastByte), n.address(routerByte)
	port := routerPort(lastByte)
	err := ip(namespace,
		fmt.Sprintf("link add %s type veth peer name %s netns %s", device, port, n.name("router")),
		fmt.Sprintf("address add %s peer %s dev %s", own, router, device),
		fmt.Sprintf("link set %s up", device),
		fmt.Sprintf("route add %s/24 via %s", n.address(0), router))
	if err != nil {
		return err
	}
	return ip(n.name("router"),
		fmt.Sprintf("address add %s peer %s dev %s", router, own, port),
		fmt.Sprintf("link set %s up", port))
}

// Host returns the address of a machine.
func (n *Network) Host(machine int) string { return n.address(machine + 1) }

// TestHost returns the address at which the machines reach the test.
func (n *Network) TestHost() string { return n.address(testHostByte) }

// Launcher returns the command that runs its arguments on a machine, as the same process.
func (n *Network) Launcher(machine int) []string {
	command := []string{"nsenter", n.enter(machine)}
	if n.names != nil {
		command = append(command, n.names.launcher()...)
	}
	return command
}

// KillProcesses kills what the test has started on a machine, with all children, and returns when they have exited.
func (n *Network) KillProcesses(machine int) {
	n.t.Helper()
	for {
		pids, err := exec.Command("ip", "netns", "pids", n.name(machine)).Output()
		n.must(err)
		if len(pids) == 0 {
			return
		}

		for field := range strings.FieldsSeq(string(pids)) {
			pid, err := strconv.Atoi(field)
			n.must(err)
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may just have exited
		}
		time.Sleep(pollInterval)
	}
}

// LimitInbound limits the rate at which a machine receives, in kbit/s.
func (n *Network) LimitInbound(machine, kbit int) (end func()) {
	n.t.Helper()
	tc := func(command string) { n.must(runTool(command+"\n", "tc", "-netns", n.name("router"), "-batch", "-")) }
	port := routerPort(machine + 1)

	tc(fmt.Sprintf("qdisc add dev %s root tbf rate %dkbit burst 64k latency 100ms", port, kbit))
	return func() { tc("qdisc delete dev " + port + " root") }
}

func routerPort(lastByte int) string { return fmt.Sprint("port", lastByte) }

// Cut makes the router drop the packets on some routes, without telling the sender. Cuts may overlap.
func (n *Network) Cut(routes ...Route) (end func()) {
	n.t.Helper()
	var rules []string
	for _, r := range routes {
		n.cuts[r]++
		if n.cuts[r] == 1 {
			rules = append(rules, "rule add "+n.dropRule(r))
		}
	}
	n.must(ip(n.name("router"), rules...))
	return func() { n.mend(routes) }
}

func (n *Network) mend(routes []Route) {
	var rules []string
	for _, r := range routes {
		n.cuts[r]--
		if n.cuts[r] == 0 {
			rules = append(rules, "rule delete "+n.dropRule(r))
		}
	}
	n.must(ip(n.name("router"), rules...))
}

func (n *Network) dropRule(r Route) string {
	return fmt.Sprintf("from %s to %s priority 100 blackhole", n.Host(r.From), n.Host(r.To))
}

func (n *Network) address(lastByte int) string {
	return fmt.Sprintf("10.213.%d.%d", n.subnet, lastByte)
}

// name names a namespace or a device, for which 15 characters are allowed.
func (n *Network) name(part any) string { return fmt.Sprintf("korvet%d-%v", n.subnet, part) }

func (n *Network) enter(part any) string { return "--net=/var/run/netns/" + n.name(part) }

func (n *Network) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *Network) report(err error) {
	if err != nil {
		n.t.Error(err)
	}
}

// ip runs commands of iproute2 in a namespace, or in the test's own with "".
func ip(namespace string, commands ...string) error {
	args := []string{"-batch", "-"}
	if namespace != "" {
		args = append([]string{"-netns", namespace}, args...)
	}
	return runTool(strings.Join(commands, "\n")+"\n", "ip", args...)
}

func runTool(input, name string, args ...string) error {
	cmd := exec.Command(name, args...)
	cmd.Env = append(cmd.Environ(), "LC_ALL=C")
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w: %s%s", cmd, err, out, input)
	}
	return nil
}
