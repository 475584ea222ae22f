package app

import (
	"errors"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config"
)

func TestLocalhostIsBothLoopbackAddresses(t *testing.T) {
	l, err := listen("port", config.LoopbackHost, 0)
	if err != nil {
		t.Fatal(err)
	}
	hosts := []string{"127.0.0.1"}
	if probe, err := net.Listen("tcp6", "[::1]:0"); err == nil {
		_ = probe.Close()
		hosts = append(hosts, "::1")
	}

	for _, host := range hosts {
		client, err := net.Dial("tcp", net.JoinHostPort(host, strconv.Itoa(portOf(l))))
		if err != nil {
			t.Fatal(err)
		}
		accepted, err := l.Accept()
		if err != nil || accepted.RemoteAddr().String() != client.LocalAddr().String() {
			t.Fatalf("%s: accepted %v, %v", host, accepted, err)
		}
		_ = errors.Join(client.Close(), accepted.Close())
	}

	_ = l.Close()
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

func TestNoPortOpensForStrangers(t *testing.T) {
	cfg := load(t, "--korvet.broker.host=0.0.0.0", "--korvet.broker.port=0", "--korvet.http.port=0")
	p := &ports{process: &process{cfg: *cfg}}
	defer p.close()

	if err := p.open(); err == nil || !strings.Contains(err.Error(), "korvet.allow-anonymous=true") || len(p.kafka) > 0 {
		t.Errorf("opened %d ports, with the error %v", len(p.kafka), err)
	}
}

func TestAnAddressGetsOnlyItsShareOfAPortsConnections(t *testing.T) {
	socket, err := listen("port", "127.0.0.1", 0)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	p := &process{cfg: *load(t, "--korvet.broker.max-connections-per-ip=1"), log: slog.New(slog.DiscardHandler)}
	limited := (&httpService{process: p, current: func() *parts { return nil }}).limitPerAddress(socket)

	accepted := make(chan net.Conn)
	go func() {
		for conn, err := limited.Accept(); err == nil; conn, err = limited.Accept() {
			accepted <- conn
		}
	}()
	dial := func() net.Conn {
		conn, err := net.Dial("tcp", socket.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}

	dial()
	first := <-accepted
	if _, err := dial().Read(make([]byte, 1)); err == nil {
		t.Error("a second connection was served")
	}

	_ = first.Close()
	dial()
	_ = (<-accepted).Close()
}
