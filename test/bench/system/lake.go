package system

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"time"
)

// CommitInterval is the sink's commit interval, and korvet's target lag.
const CommitInterval = 3 * time.Second

// Lake is a system that writes a topic's JSON values to typed columns of an Iceberg table in a directory.
type Lake interface {
	System
	// StartTable makes the open system write a topic's table, unless it already does. It may stop writing any other. It
	// creates its topics with create.
	StartTable(create CreateTopic, topic string, partitions int32) error
	// TableMetadata returns the table's current metadata file, or nil if there is no table yet.
	TableMetadata(ctx context.Context, topic string) ([]byte, error)
	// DataDir holds the log and the table.
	DataDir() string
}

// CreateTopic creates a topic and waits for its leaders.
type CreateTopic func(topic string, partitions int32, settings map[string]*string) error

// StartTable implements Lake.
func (d *Default) StartTable(create CreateTopic, topic string, partitions int32) error {
	settings := map[string]*string{
		"remote.storage.enable":                new("true"),
		"remote.storage.iceberg.value.format":  new(d.TableFormat),
		"remote.storage.iceberg.target.lag.ms": new(strconv.FormatInt(CommitInterval.Milliseconds(), 10)),
	}
	maps.Copy(settings, d.TopicSettings())
	return create(topic, partitions, settings)
}

// TableMetadata implements Lake. It asks the REST catalog.
func (d *Default) TableMetadata(ctx context.Context, topic string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, d.URL("/iceberg/v1/namespaces/korvet/tables/"+topic), nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()

	if resp.StatusCode == http.StatusNotFound {
		return nil, nil
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("load table: %s", resp.Status)
	}

	var table struct{ Metadata json.RawMessage }
	err = json.NewDecoder(resp.Body).Decode(&table)
	return table.Metadata, err
}

// DataDir implements Lake.
func (d *Default) DataDir() string { return d.Dir }
