package system

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"sync"
)

// Kafka is Apache Kafka, controlled by a script: `start PORT DIR [KEY=VALUE...]` waits until it is ready and prints its
// pid, `stop PORT` stops it, and `tool NAME ARGS` runs one of its tools. It keeps running between scenarios, so that
// the JIT stays warm.
//
// For a cluster, `start-three PORT DIR` starts brokers on PORT, PORT + 2 and PORT + 4, and prints the pid of each.
type Kafka struct {
	Script string
	Dir    string
	Port   int // the controller takes the next one
	TLS    TLS
	// OnlyTLS is a file from WriteCertificate. With it, clients and brokers use TLS on the usual listener.
	OnlyTLS string
	// Replicated selects a cluster of three.
	Replicated bool
	pids       []int
}

// KafkaClusterPorts is the number of consecutive ports that a replicated Kafka takes.
const KafkaClusterPorts = 2 * Machines

// Name implements System.
func (k *Kafka) Name() string { return "kafka" }

var printedPID = regexp.MustCompile(`\bpid (\d+)`)

// Open implements System.
func (k *Kafka) Open(ctx context.Context) error {
	if k.pids != nil {
		return nil
	}
	command := "start"
	if k.Replicated {
		command = "start-three"
	}
	args := append([]string{command, strconv.Itoa(k.Port), k.Dir}, k.TLS.kafkaSettings(k.Port)...)
	args = append(args, kafkaOnlyTLS(k.OnlyTLS)...)
	out, err := exec.CommandContext(ctx, k.Script, args...).CombinedOutput()
	for _, found := range printedPID.FindAllSubmatch(out, k.brokers()) { // also after an error, so that they are stopped
		pid, _ := strconv.Atoi(string(found[1]))
		k.pids = append(k.pids, pid)
	}
	if err != nil {
		return fmt.Errorf("start kafka: %w: %s", err, out)
	}
	if len(k.pids) < k.brokers() {
		return fmt.Errorf("start kafka: a pid is missing in %q", out)
	}
	return nil
}

func (k *Kafka) brokers() int {
	if k.Replicated {
		return Machines
	}
	return 1
}

// stop stops the brokers together. The last one would otherwise wait for a controller.
func (k *Kafka) stop() error {
	if k.pids == nil {
		return nil
	}
	k.pids = nil
	errs := make([]error, k.brokers())
	var stopping sync.WaitGroup
	for i := range errs {
		stopping.Go(func() {
			if out, err := exec.Command(k.Script, "stop", strconv.Itoa(k.Port+2*i)).CombinedOutput(); err != nil {
				errs[i] = fmt.Errorf("stop kafka: %w: %s", err, out)
			}
		})
	}
	stopping.Wait()
	return errors.Join(errs...)
}

// Cold implements System. Kafka has no cache of its own: it reads the page cache, which stays warm.
func (k *Kafka) Cold(context.Context) error { return nil }

// Restart implements System.
func (k *Kafka) Restart(ctx context.Context, began func()) error {
	if err := k.stop(); err != nil {
		return err
	}
	began()
	return k.Open(ctx)
}

// Close implements System.
func (k *Kafka) Close() error { return nil }

// Shutdown implements System.
func (k *Kafka) Shutdown() error {
	if err := k.stop(); err != nil {
		return err
	}
	return os.RemoveAll(k.Dir)
}

// Address implements System.
func (k *Kafka) Address() string { return local(k.Port) }

// LoadAddress implements System.
func (k *Kafka) LoadAddress() string { return k.TLS.addressOr(k.Port) }

// Processes implements System.
func (k *Kafka) Processes() map[string]int {
	processes := map[string]int{}
	for machine, pid := range k.pids {
		role := "broker"
		if k.Replicated {
			role = Role(role, machine)
		}
		processes[role] = pid
	}
	return processes
}

// TopicSettings implements System: the files of a deleted topic are removed at once, not after a minute.
func (k *Kafka) TopicSettings() map[string]*string {
	at := "100"
	return map[string]*string{"file.delete.delay.ms": &at}
}
