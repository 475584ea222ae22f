// Package container implements the health check of korvet's image.
//
// Docker runs the check without the flags of the container's command, so the check knows neither the HTTP port nor the
// certificate that the port may require. A server in a container therefore also answers /readyz on a Unix socket.
package container

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// socketName returns an abstract name, which needs no writable directory. Containers that share a network also share
// those names, so the name includes the container's PID namespace.
func socketName() (string, error) {
	namespace, err := os.Readlink("/proc/self/ns/pid")
	if err != nil {
		return "", fmt.Errorf("identify the container: %w", err)
	}
	return "@korvet-health-" + namespace, nil
}

// Listen opens the socket that Check asks. Only one process of a container can have it.
func Listen() (net.Listener, error) {
	name, err := socketName()
	if err != nil {
		return nil, err
	}
	return net.Listen("unix", name)
}

// Check returns the answer of the container's server to /readyz, and an error unless the server is ready. A container
// that runs another command of korvet, such as a migration, is always healthy.
func Check(ctx context.Context) (string, error) {
	commandLine, err := os.ReadFile("/proc/1/cmdline")
	if err == nil && isOtherCommand(strings.Split(string(commandLine), "\x00")) {
		return "ok: this container runs no server", nil
	}

	name, err := socketName()
	if err != nil {
		return "", err
	}
	return askReadiness(ctx, name)
}

// isOtherCommand reports whether a command line runs korvet, but not as a broker or worker.
func isOtherCommand(args []string) bool {
	runsKorvet := slices.ContainsFunc(args, func(arg string) bool { return filepath.Base(arg) == "korvet" })
	return runsKorvet && !slices.Contains(args, "server") && !slices.Contains(args, "worker")
}

func askReadiness(ctx context.Context, socket string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/readyz", nil)
	if err != nil {
		return "", err
	}

	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", socket)
		},
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return "", fmt.Errorf("no server responds in this container: %w", err)
	}
	defer func() { _ = response.Body.Close() }()

	body, err := io.ReadAll(io.LimitReader(response.Body, 64<<10))
	if err != nil {
		return "", fmt.Errorf("read the server's response: %w", err)
	}
	answer := strings.TrimSpace(string(body))
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("not ready: %s", answer)
	}
	return answer, nil
}
