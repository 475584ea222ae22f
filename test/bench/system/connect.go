package system

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// Connect is Kafka with a standalone Connect worker that runs Iceberg's sink. Like Kafka, it keeps running between
// rounds, so its topic and table grow.
type Connect struct {
	*Kafka
	ClassPath string
	RESTPort  int

	worker  *process
	topic   string // that the worker reads
	version int    // of the newest metadata file seen
}

// The sink sees a request to commit only when its poll returns, which the flush interval bounds on an idle topic.
const workerProperties = `bootstrap.servers=%s
listeners=http://%s
offset.storage.file.filename=%s
offset.flush.interval.ms=500
plugin.discovery=service_load
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
value.converter.schemas.enable=false
`

// Tasks that are still starting miss the first request to commit, which would otherwise wait for 30 s.
const sinkProperties = `name=sink-%[2]s
connector.class=org.apache.iceberg.connect.IcebergSinkConnector
tasks.max=%[1]d
topics=%[2]s
iceberg.control.topic=control-%[2]s
iceberg.tables=bench.%[2]s
iceberg.tables.auto-create-enabled=true
iceberg.catalog.type=hadoop
iceberg.catalog.warehouse=file://%s
iceberg.control.commit.interval-ms=%d
iceberg.control.commit.timeout-ms=6000
iceberg.kafka.bootstrap.servers=%s
`

// StartTable implements Lake. The sink gets a task for each core.
func (c *Connect) StartTable(create CreateTopic, topic string, partitions int32) error {
	if c.worker != nil && c.topic == topic {
		return nil
	}

	c.StopWorker()
	c.topic = topic
	c.version = 0

	tasks := min(runtime.NumCPU(), int(partitions))
	worker := fmt.Appendf(nil, workerProperties, c.Address(), local(c.RESTPort), c.path("connect.offsets"))
	sink := fmt.Appendf(nil, sinkProperties, tasks, topic, c.path("lake"), CommitInterval.Milliseconds(), c.Address())
	worker = append(worker, c.tlsProperties("", "consumer.", "producer.", "admin.")...)
	sink = append(sink, c.tlsProperties("iceberg.kafka.")...)
	err := errors.Join(
		create(topic, partitions, nil),
		create("control-"+topic, 1, nil),
		os.WriteFile(c.path("worker.properties"), worker, 0o644),
		os.WriteFile(c.path("sink.properties"), sink, 0o644))
	if err != nil {
		return fmt.Errorf("prepare Connect: %w", err)
	}

	// The heap is that of Kafka's connect-standalone.sh.
	c.worker, err = startProcess(c.path("connect.log"), "java", "-Xms256M", "-Xmx2G", "-cp", c.ClassPath,
		"org.apache.kafka.connect.cli.ConnectStandalone", c.path("worker.properties"), c.path("sink.properties"))
	return err
}

// tlsProperties let the clients with these prefixes reach a Kafka that has only TLS.
func (c *Connect) tlsProperties(prefixes ...string) (lines []byte) {
	if c.OnlyTLS == "" {
		return nil
	}

	const properties = "%[1]ssecurity.protocol=SSL\n%[1]sssl.truststore.type=PEM\n%[1]sssl.truststore.location=%[2]s\n"
	for _, prefix := range prefixes {
		lines = fmt.Appendf(lines, properties, prefix, c.OnlyTLS)
	}
	return lines
}

func (c *Connect) path(name string) string { return filepath.Join(c.Dir, name) }

// TableMetadata implements Lake. The Hadoop catalog commits by renaming a file to the next version.
func (c *Connect) TableMetadata(_ context.Context, topic string) ([]byte, error) {
	select {
	case <-c.worker.exited:
		return nil, fmt.Errorf("the Connect worker ended: %s", c.worker.logTail())
	default:
	}

	for {
		_, err := os.Stat(c.metadataFile(topic, c.version+1))
		switch {
		case err == nil:
			c.version++
		case !errors.Is(err, fs.ErrNotExist):
			return nil, err
		case c.version == 0:
			return nil, nil
		default:
			return os.ReadFile(c.metadataFile(topic, c.version))
		}
	}
}

func (c *Connect) metadataFile(topic string, version int) string {
	return c.path(fmt.Sprintf("lake/bench/%s/metadata/v%d.metadata.json", topic, version))
}

// TypesValues implements Lake. The sink keeps times as text.
func (c *Connect) TypesValues() bool { return false }

// DataDir implements Lake.
func (c *Connect) DataDir() string { return c.Dir }

// Processes implements System.
func (c *Connect) Processes() map[string]int {
	processes := c.Kafka.Processes()
	if c.worker != nil {
		processes["connect"] = c.worker.pid()
	}
	return processes
}

// StopWorker kills the worker, whose table is no longer needed, and leaves Kafka running.
func (c *Connect) StopWorker() {
	if c.worker == nil {
		return
	}

	_ = c.worker.command.Process.Kill() // it may have ended
	<-c.worker.exited
	c.worker = nil
}
