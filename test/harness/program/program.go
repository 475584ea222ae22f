// Package program runs the tools and servers that tests of a deployment need, and waits for them.
package program

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/korvet-io/korvet/test/harness"
)

// Path finds a program that `make deps` installs.
func Path(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		if path, err = exec.LookPath("../../.cache/tools/bin/" + name); err != nil {
			harness.MissingPrerequisite(t, "%s is not installed", name)
		}
	}
	return path
}

// Run runs such a program, and returns its output.
func Run(t *testing.T, name string, args ...string) []byte {
	t.Helper()
	out, err := exec.Command(Path(t, name), args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return out
}

// patience bounds every wait for a program.
const patience = 3 * time.Minute

// Start runs a server until the test ends or stop is called. A failed test shows the end of its log.
func Start(t *testing.T, cmd *exec.Cmd) (stop func()) {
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
		if t.Failed() {
			text, _ := os.ReadFile(log.Name())
			t.Logf("%s:\n%s", cmd, text[max(0, len(text)-3000):])
		}
	})
	return stop
}

// Await waits until a condition returns nil.
func Await(t *testing.T, condition func() error) {
	t.Helper()
	Poll(t, 200*time.Millisecond, patience, condition)
}

// Poll is like Await, with the given pause between attempts and the given limit.
func Poll(t *testing.T, pause, limit time.Duration, condition func() error) {
	t.Helper()
	deadline := time.Now().Add(limit)
	for err := condition(); err != nil; err = condition() {
		if time.Now().After(deadline) {
			t.Fatalf("after %v: %v", limit, err)
		}
		time.Sleep(pause)
	}
}

// AwaitOK waits until CheckOK succeeds.
func AwaitOK(t *testing.T, url string) {
	t.Helper()
	Await(t, func() error { return CheckOK(url) })
}

// CheckOK returns an error unless a URL answers with 200. Like a probe of Kubernetes, it accepts any certificate.
func CheckOK(url string) error {
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	client := http.Client{Timeout: 10 * time.Second, Transport: transport}
	response, err := client.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers %s", url, response.Status)
	}
	return nil
}
