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

const (
	// LakeTopic is the topic whose JSON values a Lake writes to a table.
	LakeTopic = "events"
	// CommitInterval is the sink's commit interval, and korvet's target lag.
	CommitInterval = 3 * time.Second
)

// Lake is a system that writes LakeTopic to typed columns of an Iceberg table in a directory.
type Lake interface {
	System
	// StartTable makes the open system write the table, unless it already does. It creates its topics with create.
	StartTable(create CreateTopic, partitions int32) error
	// TableMetadata returns the table's current metadata file, or nil if there is no table yet.
	TableMetadata(ctx context.Context) ([]byte, error)
	// DataDir holds the log and the table.
	DataDir() string
}

// CreateTopic creates a topic and waits for its leaders.
type CreateTopic func(topic string, partitions int32, settings map[string]*string) error

// StartTable implements Lake.
func (d *Default) StartTable(create CreateTopic, partitions int32) error {
	settings := map[string]*string{
		"remote.storage.enable":                new("true"),
		"remote.storage.iceberg.value.format":  new("json"),
		"remote.storage.iceberg.target.lag.ms": new(strconv.FormatInt(CommitInterval.Milliseconds(), 10)),
	}
	maps.Copy(settings, d.TopicSettings())
	return create(LakeTopic, partitions, settings)
}

// TableMetadata implements Lake. It asks the REST catalog.
func (d *Default) TableMetadata(ctx context.Context) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, d.URL("/iceberg/v1/namespaces/korvet/tables/"+LakeTopic), nil)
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
