package system

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/test/bench/load"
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
	// TypesValues reports whether times and nested values get columns of their types, and not of text.
	TypesValues() bool
	// DataDir holds the log and the table.
	DataDir() string
}

// CreateTopic creates a topic and waits for its leaders.
type CreateTopic func(topic string, partitions int32, settings map[string]*string) error

// StartTable implements Lake.
func (d *Default) StartTable(create CreateTopic, topic string, partitions int32) error {
	settings := map[string]*string{
		"remote.storage.enable":               new("true"),
		"remote.storage.iceberg.value.format": new("auto"),
	}
	maps.Copy(settings, lagSettings())
	maps.Copy(settings, d.TopicSettings())
	return create(topic, partitions, settings)
}

// TableMetadata implements Lake.
func (d *Default) TableMetadata(ctx context.Context, topic string) ([]byte, error) {
	return askCatalog(ctx, load.Access{}, d.URL(tablesPath+topic))
}

// TypesValues implements Lake.
func (d *Default) TypesValues() bool { return true }

// DataDir implements Lake.
func (d *Default) DataDir() string { return d.Dir }

// StartTable implements Lake. The settings of korvet init give every topic an auto table.
func (i *Initialized) StartTable(create CreateTopic, topic string, partitions int32) error {
	return create(topic, partitions, lagSettings())
}

// TableMetadata implements Lake.
func (i *Initialized) TableMetadata(ctx context.Context, topic string) ([]byte, error) {
	return askCatalog(ctx, i.Admin, i.URL(tablesPath+topic))
}

// TypesValues implements Lake.
func (i *Initialized) TypesValues() bool { return true }

// DataDir implements Lake.
func (i *Initialized) DataDir() string { return i.Dir }

func lagSettings() map[string]*string {
	return map[string]*string{
		"remote.storage.iceberg.target.lag.ms": new(strconv.FormatInt(CommitInterval.Milliseconds(), 10)),
	}
}

const tablesPath = "/iceberg/v1/namespaces/korvet/tables/"

// askCatalog returns the metadata of a table in korvet's REST catalog, or nil if there is no such table.
func askCatalog(ctx context.Context, access load.Access, url string) ([]byte, error) {
	resp, err := access.Get(ctx, url)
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
