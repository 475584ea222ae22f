package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/test/bench/system"
	"github.com/korvet-io/korvet/test/harness"
)

// The table measure is korvet's main job: kcat sends JSON events, and the clock stops when all of them are committed
// in typed columns of an Iceberg table. Kafka does that job with Iceberg's Connect sink. A round of korvet ends
// before its first merge is due, and the sink never merges.
//
// After the last acknowledgement, a system works off its backlog and then idles until its commit is due. A producer that
// went on would fill that time, so the steady rate leaves it out.

// primingEvents are sent to a new system before the clock starts, so that creating the table is not measured.
const primingEvents = 1000

func (r *runner) runTable(ctx context.Context) error {
	if !r.wanted["table"] {
		return nil
	}
	if _, err := exec.LookPath("kcat"); err != nil || r.TLS && !r.comparesInit() {
		r.note("the table measure is left out: it needs kcat in PATH, and has TLS only with the system init")
		return nil
	}

	var lakes []system.System
	for _, s := range r.systems {
		switch s := s.(type) {
		case system.Lake:
			lakes = append(lakes, s)
		case *system.Kafka:
			connect, err := r.installConnect(ctx, s)
			if err != nil {
				return fmt.Errorf("install Iceberg's Connect sink: %w", err)
			}
			defer connect.StopWorker()
			lakes = append(lakes, connect)
		default:
			r.note("the table measure covers the systems default, default-batch, init and kafka")
		}
	}

	for _, kind := range eventKinds {
		if !slices.Contains(r.TableEvents, kind.name) {
			continue
		}
		if err := r.compareTables(ctx, lakes, kind); err != nil {
			return err
		}
	}
	return nil
}

// compareTables runs all rounds of one kind of events. The kinds do not take turns, because each has its own Connect
// worker, which must stay warm.
func (r *runner) compareTables(ctx context.Context, lakes []system.System, kind eventKind) error {
	priming, err := r.writeEvents(kind, primingEvents)
	if err != nil {
		return err
	}
	input, err := r.writeEvents(kind, r.TableRecords)
	if err != nil {
		return err
	}

	return r.compare(ctx, lakes, workload{"table", kind.shape(), func(m *measurement, ctx context.Context) error {
		return m.table(ctx, priming, input)
	}})
}

// install runs the install script of a folder of tests, and returns what it prints.
func install(ctx context.Context, folder, what string) (string, error) {
	root, err := harness.ModuleRoot()
	if err != nil {
		return "", err
	}

	script := exec.CommandContext(ctx, filepath.Join(root, "test", folder, "install.sh"), what)
	script.Stderr = os.Stderr
	out, err := script.Output()
	return strings.TrimSpace(string(out)), err
}

func (r *runner) installConnect(ctx context.Context, kafka *system.Kafka) (*system.Connect, error) {
	classPath, err := install(ctx, "ecosystem", "sink")
	if err != nil {
		return nil, err
	}

	port, err := r.freePorts.Take(1)
	return &system.Connect{Kafka: kafka, ClassPath: classPath, RESTPort: port}, err
}

func (m *measurement) table(ctx context.Context, priming, input eventFile) error {
	m.progress("%-7s %-8s %s", m.name, "table", m.shape)
	lake := m.system.(system.Lake)
	before, err := m.primeTable(ctx, lake, priming)
	if err != nil {
		return err
	}
	diskBefore, err := diskUsage(lake.DataDir())
	if err != nil {
		return err
	}

	cost, err := watch(m.processes())
	if err != nil {
		return err
	}
	profiled := m.startProfile(ctx, "table", "table")
	after, err := m.timeTable(ctx, lake, input, before.rows+input.events)
	if err := errors.Join(err, m.addTableCost(cost, input), profiled()); err != nil {
		return err
	}

	diskAfter, err := diskUsage(lake.DataDir())
	m.add("table.bytes", float64(after.bytes-before.bytes)/float64(input.events))
	m.add("table.disk", float64(diskAfter-diskBefore)/float64(input.events))
	return err
}

// primeTable returns the table's state once it has rows.
func (m *measurement) primeTable(ctx context.Context, lake system.Lake, priming eventFile) (tableState, error) {
	create := func(topic string, partitions int32, settings map[string]*string) error {
		return m.admin().CreateTopic(ctx, lake.Address(), topic, partitions, 1, settings)
	}
	if err := lake.StartTable(create, priming.kind.topic(), int32(m.shape.Partitions)); err != nil {
		return tableState{}, err
	}

	state, err := loadTable(ctx, lake, priming.kind)
	if err != nil || state.rows > 0 {
		return state, err
	}
	if err := priming.send(ctx, lake, m.application()); err != nil {
		return state, err
	}
	return awaitRows(ctx, lake, priming.kind, priming.events)
}

// timeTable sends the input and waits until the table has the given rows. A counted round lasts for another commit
// interval, so that it pays for the work that follows a commit, and notices rows that are committed twice.
func (m *measurement) timeTable(ctx context.Context, lake system.Lake, input eventFile, rows int64) (tableState, error) {
	began := time.Now()
	if err := input.send(ctx, lake, m.application()); err != nil {
		return tableState{}, err
	}
	acknowledged := time.Now()

	stopIdle := watchIdle(func() float64 { return totalCPU(m.processes()) })
	state, err := awaitRows(ctx, lake, input.kind, rows)
	idle := stopIdle()
	if err != nil || !m.counted {
		return state, err
	}

	took := time.Since(began)
	m.add("table.rate", float64(input.events)/took.Seconds())
	m.add("table.steady", float64(input.events)/(took-idle).Seconds())
	m.add("table.tail", time.Since(acknowledged).Seconds())

	if err := wait(ctx, system.CommitInterval); err != nil {
		return state, err
	}
	return awaitRows(ctx, lake, input.kind, rows)
}

func (m *measurement) addTableCost(cost *cost, input eventFile) error {
	gigabytes := float64(input.bytes) / 1e9
	var seconds, resident float64
	err := cost.stop(func(program string, cpu float64, peak int64) {
		m.add("table.cpu."+program, cpu/gigabytes)
		m.add("table.resident."+program, float64(peak))
		seconds += cpu
		resident += float64(peak)
	})

	m.add("table.cpu", seconds/gigabytes)
	m.add("table.resident", resident)
	return err
}

func tableMetrics() []metric {
	all := []metric{
		{"table.rate", "from kcat to a table, rows committed", perSecond, false},
		{"table.steady", "to a table: steady rate, without the idle wait for the last commit", perSecond, false},
		{"table.tail", "to a table: from the last acknowledgement to the last commit", seconds, false},
		{"table.cpu", "to a table: CPU per GB, all processes", seconds, false},
		{"table.resident", "to a table: peak resident memory, all processes", megabytes, false},
		{"table.bytes", "to a table: bytes a row in the table", count, false},
		{"table.disk", "to a table: bytes a row on disk, with the log", count, false},
	}
	for _, program := range []string{"broker", "redis", "connect"} {
		all = append(all,
			metric{"table.cpu." + program, "to a table: CPU per GB, " + program, seconds, true},
			metric{"table.resident." + program, "to a table: peak resident memory, " + program, megabytes, true})
	}
	return all
}

// table compares both layouts with Kafka and its sink, and the batch layout with the last release.
func (j *targetSet) table() {
	flat := flatEvents.shape()
	j.overKafka(subject{"table.rate", "default", flat}, 1)
	j.overKafka(subject{"table.rate", "default-batch", flat}, 2.5)
	j.overKafka(subject{"table.rate", "default-batch", nestedEvents.shape()}, 2.5)

	now, measured := j.median("default-batch", "table.rate", flat)
	released, _ := j.median("default-batch"+system.PreviousSuffix, "table.rate", flat)
	if measured && released > 0 {
		j.add(fmt.Sprintf("default-batch: table.rate, %s", flat), now/released, 1, true, "of the last release")
	}
}
