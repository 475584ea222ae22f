package documents

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// patience bounds every wait for a program.
const patience = 3 * time.Minute

// startProgram runs a server until the test ends or stop is called. A failed test shows the end of its log.
func startProgram(t *testing.T, cmd *exec.Cmd) (stop func()) {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		kill := time.AfterFunc(patience, func() { _ = cmd.Process.Kill() })
		defer kill.Stop()
		_ = cmd.Wait()
	})
	t.Cleanup(func() {
		stop()
		if text := read(t, log.Name()); t.Failed() {
			t.Logf("%s:\n%s", cmd, text[max(0, len(text)-3000):])
		}
	})
	return stop
}

// await waits until a condition returns nil.
func await(t *testing.T, condition func() error) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for err := condition(); err != nil; err = condition() {
		if time.Now().After(deadline) {
			t.Fatalf("after %v: %v", patience, err)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// awaitOK waits until a URL answers with 200. Like a probe of Kubernetes, it accepts any certificate.
func awaitOK(t *testing.T, url string) {
	t.Helper()
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	client := http.Client{Timeout: 10 * time.Second, Transport: transport}
	await(t, func() error {
		response, err := client.Get(url)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("%s answers %s", url, response.Status)
		}
		return nil
	})
}

func freePort(t *testing.T) string { return strconv.Itoa(redistest.FreePort(t)) }

// ports are those of one machine, which shares the loopback interface with the others.
type ports struct{ kafka, http, peer, redis string }

func freePorts(t *testing.T) ports {
	return ports{kafka: freePort(t), http: freePort(t), peer: freePort(t), redis: freePort(t)}
}

func (p ports) variables() []string {
	return []string{
		"KORVET_BROKER_HOST=127.0.0.1", "KORVET_BROKER_PORT=" + p.kafka,
		"KORVET_HTTP_HOST=127.0.0.1", "KORVET_HTTP_PORT=" + p.http,
		"KORVET_REDIS_CHILD=true", "KORVET_REDIS_PORT=" + p.redis,
	}
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}
