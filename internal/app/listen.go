package app

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"syscall"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/location"
)

// listen opens a listener. setting is the name of the port's setting, for messages.
func listen(setting, host string, port int) (net.Listener, error) {
	l, err := bind(host, port)
	switch {
	case err == nil:
		return l, nil
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("port %d is in use by another program: stop it, or choose another %s", port, setting)
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("port %d may not be opened by this user: choose another %s, above 1023", port, setting)
	}
	return nil, fmt.Errorf("listen on %s=%d: %w", setting, port, err)
}

func bind(host string, port int) (net.Listener, error) {
	switch {
	case location.IsWildcard(host):
		host = "" // all addresses of both families: clients may resolve localhost to either
	case strings.EqualFold(host, config.LoopbackHost):
		return bindLoopback(port)
	}
	return net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
}

func portOf(l net.Listener) int { return l.Addr().(*net.TCPAddr).Port }

// localAddress returns the host:port at which programs on this machine reach a listener.
func localAddress(l net.Listener) string {
	a := l.Addr().(*net.TCPAddr)
	if a.IP.IsUnspecified() || isLocalhost(l) {
		return net.JoinHostPort("localhost", strconv.Itoa(a.Port))
	}
	return a.String()
}
