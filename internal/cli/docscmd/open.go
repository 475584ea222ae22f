package docscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"runtime"
	"time"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/manual"
	"github.com/korvet-io/korvet/internal/web/docsite"
)

// serve serves the manual on loopback until ctx ends, and opens a browser at the selection.
func serve(ctx context.Context, e *process.Env, m *manual.Manual, first selection) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("serve the manual: %w", err)
	}

	mux := http.NewServeMux()
	mux.Handle(endpoint.Manual+"/", docsite.Handler(func() (*manual.Manual, error) { return m, nil }, false))
	mux.Handle("/{$}", http.RedirectHandler(endpoint.Manual+"/", http.StatusFound))
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() }) // The command is ending, so an error does not matter.
	defer stop()

	address := url.URL{
		Scheme: "http", Host: listener.Addr().String(), Path: endpoint.Manual + "/" + first.page.Name, Fragment: first.anchor,
	}
	fmt.Fprintf(e.Out, "The manual is at %s\nPress Ctrl-C to stop.\n", &address)
	if err := openBrowser(e, address.String()); err != nil {
		e.Warn("open that address yourself: " + err.Error())
	}

	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve the manual: %w", err)
	}
	return nil
}

// openBrowser does not wait, because some browsers return only when their window is closed.
func openBrowser(e *process.Env, address string) error {
	opener := "xdg-open"
	if runtime.GOOS == "darwin" {
		opener = "open"
	}

	cmd := exec.Command(cmp.Or(e.Variable("BROWSER"), opener), address)
	cmd.Env = e.Vars
	if err := cmd.Start(); err != nil {
		return err
	}

	go func() { _ = cmd.Wait() }() // The address has been printed, so a browser's failure needs no report.
	return nil
}
