package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"

	"github.com/korvet-io/korvet/test/bench/load"
	"github.com/korvet-io/korvet/test/bench/system"
)

// eventKind is a shape of JSON events for the table measure.
type eventKind struct {
	name    string
	bytes   int
	columns string // as name:type, separated by spaces
	write   func(to io.Writer, events int) error
}

var (
	flatEvents   = eventKind{"flat", load.ClickBytes, load.ClickColumns, load.WriteClicks}
	nestedEvents = eventKind{"nested", load.OrderBytes, load.OrderColumns, load.WriteOrders}
	eventKinds   = []eventKind{flatEvents, nestedEvents}
)

func eventKindNames() (names []string) {
	for _, kind := range eventKinds {
		names = append(names, kind.name)
	}
	return names
}

// topic is within the ACLs of the system init, and needs no quotes as a table's name.
func (k eventKind) topic() string { return "bench_" + k.name }

func (k eventKind) shape() scenario {
	return scenario{Size: k.bytes, Partitions: 12, Producers: 1, Events: k.name}
}

// eventFile is a file of input for kcat.
type eventFile struct {
	kind   eventKind
	path   string
	events int64
	bytes  int64
}

func (r *runner) writeEvents(kind eventKind, events int) (eventFile, error) {
	file, err := os.CreateTemp(r.dir, kind.name+"-")
	if err != nil {
		return eventFile{}, err
	}
	defer file.Close()

	// Without the sync, the kernel would write the file during a measurement.
	if err := errors.Join(kind.write(file, events), file.Sync()); err != nil {
		return eventFile{}, fmt.Errorf("write kcat's input: %w", err)
	}
	size, err := diskUsage(file.Name())
	return eventFile{kind: kind, path: file.Name(), events: int64(events), bytes: size}, err
}

func (f eventFile) send(ctx context.Context, to system.System, access load.Access) error {
	arguments := append(access.KcatArguments(),
		"-P", "-b", to.Address(), "-t", f.kind.topic(), "-K|", "-z", "lz4", "-X", "enable.idempotence=true", "-l", f.path)
	out, err := exec.CommandContext(ctx, "kcat", arguments...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("kcat: %w: %s", err, out)
	}
	return nil
}
