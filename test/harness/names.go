package harness

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// unusedByte ends an address that nothing in a Network has.
const unusedByte = 200

// NameServer gives the machines of a Network names, and is their only name server. It ends with the test.
type NameServer struct {
	network    *Network
	socket     net.PacketConn
	resolvConf string

	mu        sync.Mutex
	addresses map[string]string // by name, with its final dot
	delay     time.Duration
}

// ServeNames makes the clusters that are started on the network from now on list their peers by name.
func (n *Network) ServeNames(machines int) *NameServer {
	n.t.Helper()
	socket, err := net.ListenPacket("udp", net.JoinHostPort(n.TestHost(), "53"))
	n.must(err)
	n.t.Cleanup(func() { n.report(socket.Close()) })

	s := &NameServer{network: n, socket: socket, addresses: map[string]string{}}
	s.resolvConf = filepath.Join(n.t.TempDir(), "resolv.conf")
	n.must(os.WriteFile(s.resolvConf, []byte("nameserver "+n.TestHost()+"\n"), 0o600))
	for machine := range machines {
		s.point(machine, n.Host(machine))
	}

	go s.serve()
	n.names = s
	return s
}

func machineName(machine int) string { return fmt.Sprintf("machine%d.test", machine) }

// Mislead makes a machine's name lead nowhere, as if the machine had moved and the name had not followed yet.
func (s *NameServer) Mislead(machine int) (end func()) {
	s.point(machine, s.network.address(unusedByte))
	return func() { s.point(machine, s.network.Host(machine)) }
}

func (s *NameServer) point(machine int, address string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addresses[machineName(machine)+"."] = address
}

// SetDelay holds each answer back.
func (s *NameServer) SetDelay(delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = delay
}

// launcher returns the command that runs its arguments with this name server, in a mount namespace of their own.
func (s *NameServer) launcher() []string {
	return []string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/resolv.conf && exec "$@"`, s.resolvConf}
}

func (s *NameServer) serve() {
	packet := make([]byte, 2048)
	for {
		size, sender, err := s.socket.ReadFrom(packet)
		if err != nil {
			return
		}
		var query dnsmessage.Message
		err = query.Unpack(packet[:size])
		if err == nil && len(query.Questions) == 1 {
			go s.answer(query, sender)
		}
	}
}

func (s *NameServer) answer(query dnsmessage.Message, sender net.Addr) {
	question := query.Questions[0]
	s.mu.Lock()
	address, known := s.addresses[question.Name.String()]
	delay := s.delay
	s.mu.Unlock()

	header := dnsmessage.Header{ID: query.ID, Response: true, Authoritative: true}
	reply := dnsmessage.Message{Header: header, Questions: query.Questions}
	if known && question.Type == dnsmessage.TypeA {
		reply.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: question.Name, Class: dnsmessage.ClassINET},
			Body:   &dnsmessage.AResource{A: netip.MustParseAddr(address).As4()},
		}}
	}

	time.Sleep(delay)
	if packet, err := reply.Pack(); err == nil {
		_, _ = s.socket.WriteTo(packet, sender) // The resolver asks again.
	}
}
