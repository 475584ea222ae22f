package system

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// DefaultPorts is the number of consecutive ports that Default takes.
const DefaultPorts = redisPort + 1

// Default is korvet on one machine as it runs without settings: with a child Redis, its append-only file and the tier
// in its data directory. Only its addresses and that directory are set. Each Open starts it empty.
type Default struct {
	Program  string
	Dir      string
	Port     int      // the first
	Settings []string // more --korvet.x=y
	Layout   string   // of its topics; empty for the default
	Previous bool     // Program is the last release
	Keep     bool     // Close leaves Dir in place

	broker   *process
	redisPID int
}

// Name implements System.
func (d *Default) Name() string {
	if d.Layout == "" {
		return versioned("default", d.Previous)
	}
	return versioned("default-"+d.Layout, d.Previous)
}

// Open implements System.
func (d *Default) Open(ctx context.Context) (err error) {
	if err := os.MkdirAll(d.Dir, 0o755); err != nil {
		return fmt.Errorf("make folder of korvet: %w", err)
	}

	dataDir := d.dataDir()
	arguments := append(machineArguments(d.Port, dataDir), "--korvet.redis.child=true")
	d.broker, err = startProcess(dataDir+".log", d.Program, append(arguments, d.Settings...)...)
	if err != nil {
		return err
	}
	if err := d.broker.await(ctx, func() error { return ready(d.Port + httpPort) }); err != nil {
		return err
	}

	d.redisPID, err = childPID(dataDir)
	return err
}

func (d *Default) dataDir() string { return filepath.Join(d.Dir, "data") }

// URL is the address of a page of the broker's HTTP port.
func (d *Default) URL(path string) string { return "http://" + local(d.Port+httpPort) + path }

// Cold implements System.
func (d *Default) Cold(ctx context.Context) error { return d.Restart(ctx, func() {}) }

// Restart implements System. Redis restarts with the broker.
func (d *Default) Restart(ctx context.Context, began func()) error {
	if err := d.broker.stop(); err != nil {
		return err
	}

	began()
	return d.Open(ctx)
}

// Close implements System. It discards the scenario's data.
func (d *Default) Close() error {
	err := d.broker.stop()
	d.broker = nil
	if d.Keep {
		return err
	}
	return errors.Join(err, os.RemoveAll(d.Dir))
}

// Shutdown implements System.
func (d *Default) Shutdown() error { return d.Close() }

// Address implements System.
func (d *Default) Address() string { return local(d.Port + kafkaPort) }

// LoadAddress implements System.
func (d *Default) LoadAddress() string { return d.Address() }

// Processes implements System.
func (d *Default) Processes() map[string]int {
	return map[string]int{"broker": d.broker.pid(), "redis": d.redisPID}
}

// TopicSettings implements System.
func (d *Default) TopicSettings() map[string]*string { return layoutSettings(d.Layout) }
