package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/test/bench/rawredis"
)

// The kcat measure is the traffic of ordinary applications: keyed records in small batches on many partitions, read by
// one consumer and by several.
const (
	kcatRecords = 300_000
	kcatBatch   = 16 << 10
)

var kcatShape = scenario{Size: 500, Partitions: 48, Producers: 1}

// kcatRead is one way to read the topic.
type kcatRead struct {
	name, label string
	readers     int
	restart     bool
}

var kcatReads = []kcatRead{
	{"kcat.read1", "one reader", 1, false}, {"kcat.read4", "four readers", 4, false},
	{"kcat.cold1", "one reader after a restart", 1, true}, {"kcat.cold4", "four readers after a restart", 4, true},
}

func (r *runner) runKcat(ctx context.Context) error {
	if !r.wanted["kcat"] {
		return nil
	}
	if _, err := exec.LookPath("kcat"); err != nil || r.TLS {
		r.note("the kcat measure is left out: it needs kcat in PATH, and does not use TLS")
		return nil
	}
	input := filepath.Join(r.dir, "kcat-input")
	if err := writeKcatInput(input); err != nil {
		return fmt.Errorf("write kcat's input: %w", err)
	}
	return r.compare(ctx, r.systems, workload{"kcat", kcatShape, func(m *measurement, ctx context.Context) error {
		return m.withTopic(ctx, func(topic string) error { return m.kcat(ctx, topic, input) })
	}})
}

// writeKcatInput writes one line "key:value" per record.
func writeKcatInput(path string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	out, letters := bufio.NewWriter(file), make([]byte, 1<<20)
	for i := range letters {
		letters[i] = byte('a' + rand.IntN(26))
	}
	for i := range kcatRecords {
		fmt.Fprintf(out, "%d:%s\n", i, letters[rand.IntN(len(letters)-kcatShape.Size):][:kcatShape.Size])
	}
	return errors.Join(out.Flush(), file.Close())
}

func (m *measurement) kcat(ctx context.Context, topic, input string) error {
	err := m.timeKcat(ctx, "kcat.produce", 1, 0, "-P", "-t", topic, "-K:", "-X", fmt.Sprint("batch.size=", kcatBatch),
		"-l", input)
	if err != nil {
		return err
	}
	var alone float64 // what Redis sends for one reader after a restart
	for _, read := range kcatReads {
		if read.restart {
			if err := m.system.Cold(ctx); err != nil {
				return err
			}
		}
		before, err := m.redisOutput(ctx)
		if err != nil {
			return err
		}
		// With its default queue, librdkafka pauses for a second whenever the broker is faster than kcat.
		err = m.timeKcat(ctx, read.name, read.readers, kcatRecords, "-C", "-t", topic, "-o", "beginning", "-q",
			"-c", strconv.Itoa(kcatRecords), "-f", ".", "-X", "queued.min.messages=10000000",
			"-X", "queued.max.messages.kbytes=2000000")
		after, outputErr := m.redisOutput(ctx)
		switch {
		case err != nil || outputErr != nil:
			return errors.Join(err, outputErr)
		case read.restart && read.readers == 1:
			alone = after - before
		case read.restart && m.isKorvet():
			m.add("kcat.sharing", (after-before)/alone)
		}
	}
	return nil
}

// timeKcat runs several kcats at once. Each must print the given number of bytes.
func (m *measurement) timeKcat(ctx context.Context, measure string, clients, printed int, args ...string) error {
	m.progress("%-7s %-8s %s", m.name, measure, m.shape)
	cost, err := watch(m.processes())
	if err != nil {
		return err
	}
	profiled, began := m.startProfile(ctx, "kcat", measure), time.Now()
	var all errgroup.Group
	for range clients {
		all.Go(func() error {
			kcat := exec.CommandContext(ctx, "kcat", append([]string{"-b", m.system.Address()}, args...)...)
			kcat.Stderr = os.Stderr
			out, err := kcat.Output()
			if err == nil && len(out) != printed {
				err = fmt.Errorf("%d of %d records", len(out), printed)
			}
			return err
		})
	}
	err = all.Wait()
	bytes, took, servers := float64(clients*kcatRecords*kcatShape.Size), time.Since(began), 0.0
	err = errors.Join(err, cost.stop(func(part string, cpu float64, _ int64) {
		m.add(measure+".cpu."+part, cpu/bytes*1e9)
		servers += cpu
	}), profiled())
	m.add(measure+".rate", bytes/took.Seconds())
	m.add(measure+".cpu", servers/bytes*1e9)
	return err
}

// redisOutput returns the bytes that korvet's Redis has sent so far, or 0 for Kafka.
func (m *measurement) redisOutput(ctx context.Context) (float64, error) {
	if !m.isKorvet() {
		return 0, nil
	}
	conn, err := rawredis.Dial(ctx, m.broker().Redis.Address())
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	info, err := conn.Text("INFO", "stats")
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(info, "total_net_output_bytes:")
	number, _, _ := strings.Cut(rest, "\r\n")
	return strconv.ParseFloat(number, 64)
}

func kcatMetrics() (all []metric) {
	for _, m := range append([]kcatRead{{name: "kcat.produce", label: "produce"}}, kcatReads...) {
		label := "kcat, " + m.label
		all = append(all,
			metric{m.name + ".rate", label + ": values per second", megabytes, false},
			metric{m.name + ".cpu", label + ": CPU per GB, broker and Redis", seconds, false},
			metric{m.name + ".cpu.broker", label + ": CPU per GB, broker", seconds, true},
			metric{m.name + ".cpu.redis", label + ": CPU per GB, redis", seconds, true})
	}
	return append(all, metric{"kcat.sharing", "kcat, after a restart: bytes from Redis, four readers / one", count, false})
}

// kcat checks the targets for reads that the cache serves or shares.
func (j *targetSet) kcat() {
	for _, read := range kcatReads[:2] {
		j.ratio("kcat, "+read.label, read.name+".rate", "kafka", kcatShape, 0.9, true)
	}
	for _, system := range shownSystems {
		if value, ok := j.median(system, "kcat.sharing", kcatShape); ok {
			j.add(system+": bytes from Redis for four readers", value, 1.2, false, "of one")
		}
	}
}
