package system

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

// Korvet is a korvet broker with its own Redis. Each Open starts both empty.
type Korvet struct {
	Program  string
	Dir      string
	Port     int
	HTTPPort int
	Redis    *Redis
	Settings []string // more --korvet.x=y
	Layout   string   // of its topics; empty for the default
	Previous bool     // Program is the last release
	TLS      TLS
	broker   *process
}

// PreviousSuffix ends the name of a system that runs the last release.
const PreviousSuffix = "-previous"

// Name implements System.
func (k *Korvet) Name() string { return versioned(cmp.Or(k.Layout, "korvet"), k.Previous) }

func versioned(name string, previous bool) string {
	if previous {
		return name + PreviousSuffix
	}
	return name
}

// Open implements System.
func (k *Korvet) Open(ctx context.Context) error {
	if err := os.MkdirAll(k.Dir, 0o755); err != nil {
		return fmt.Errorf("make folder of korvet: %w", err)
	}
	if err := k.Redis.Open(ctx); err != nil {
		return err
	}
	return k.start(ctx)
}

func (k *Korvet) start(ctx context.Context) error {
	args := append([]string{
		"server",
		"--config=" + os.DevNull, // not the korvet.yml of the working directory
		"--korvet.broker.host=127.0.0.1",
		fmt.Sprintf("--korvet.broker.port=%d", k.Port),
		"--korvet.http.host=127.0.0.1",
		fmt.Sprintf("--korvet.http.port=%d", k.HTTPPort),
		"--korvet.redis.uri=" + k.Redis.URI(),
	}, k.TLS.korvetSettings()...)
	if !k.Previous {
		args = append(args, "--korvet.redis.allow-volatile=true")
	}
	if k.Layout == "shared" {
		args = append(args, "--korvet.storage.remote.path=file://"+k.Dir)
	}
	args = append(args, k.Settings...)
	started, err := startProcess(k.Log(), k.Program, args...)
	if err != nil {
		return err
	}
	k.broker = started
	return started.await(ctx, func() error { return ready(k.HTTPPort) })
}

// Log is the file that the broker's output goes to.
func (k *Korvet) Log() string { return filepath.Join(filepath.Dir(k.Dir), "korvet.log") }

func ready(httpPort int) error { return readyAt("http://" + local(httpPort)) }

// readyAt accepts any certificate, since it sends nothing.
func readyAt(origin string) error {
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	client := http.Client{Timeout: time.Second, Transport: transport}
	resp, err := client.Get(origin + "/readyz")
	if err != nil {
		return err
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New("readyz: " + resp.Status)
	}
	return nil
}

// URL is the address of a page of the broker's HTTP port.
func (k *Korvet) URL(path string) string { return "http://" + local(k.HTTPPort) + path }

// Cold implements System: a broker that was restarted has nothing in its cache.
func (k *Korvet) Cold(ctx context.Context) error { return k.Restart(ctx, func() {}) }

// Restart implements System. Redis keeps running.
func (k *Korvet) Restart(ctx context.Context, began func()) error {
	if err := k.broker.stop(); err != nil {
		return err
	}
	began()
	return k.start(ctx)
}

// Close implements System. It discards the scenario's data.
func (k *Korvet) Close() error {
	err := k.broker.stop()
	k.broker = nil
	if redisErr := k.Redis.Close(); err == nil {
		err = redisErr
	}
	if rmErr := os.RemoveAll(k.Dir); err == nil {
		err = rmErr
	}
	return err
}

// Shutdown implements System.
func (k *Korvet) Shutdown() error { return k.Close() }

// Address implements System.
func (k *Korvet) Address() string { return local(k.Port) }

// LoadAddress implements System.
func (k *Korvet) LoadAddress() string { return k.TLS.addressOr(k.Port) }

// Processes implements System.
func (k *Korvet) Processes() map[string]int {
	return map[string]int{"broker": k.broker.pid(), "redis": k.Redis.PID()}
}

// TopicSettings implements System.
func (k *Korvet) TopicSettings() map[string]*string { return layoutSettings(k.Layout) }

func layoutSettings(layout string) map[string]*string {
	if layout == "" {
		return nil
	}
	return map[string]*string{"storage.layout": &layout}
}
