// Package reportwire defines korvet's extension of DescribeConfigs, with which a command that has only a broker's address
// gets what it would otherwise read from Redis and the store. It uses the Kafka port because the HTTP port may be out of
// reach, and the console may be off or refuse other machines.
//
// A request names one report as the only setting of the cluster-wide broker resource. The setting's value is the report
// in JSON. Other brokers ignore names that they do not know.
//
// The two commands that change something use Kafka's requests for changes: see UpgradeRequest and RewriteRequest.
package reportwire

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/endpoint"
)

const prefix = "korvet.report."

// The names of the reports.
const (
	Self        = prefix + "self"    // Broker
	Cluster     = prefix + "cluster" // korvet cluster info
	Tables      = prefix + "tables"  // korvet tables list
	TablePrefix = prefix + "table."  // korvet tables describe; the name of a topic or table follows

	// MisfitsPrefix is that of korvet tables misfits. An inspect.MisfitQuery follows, in JSON.
	MisfitsPrefix = prefix + "misfits."
	// ColumnsPrefix is that of Columns, for korvet produce. The name of a topic follows.
	ColumnsPrefix = prefix + "columns."
)

// Broker is what a broker says of itself to any client that has logged in.
type Broker struct {
	endpoint.Identity
	HTTP     HTTPListener      `json:"http"`
	Postgres *PostgresListener `json:"postgres,omitempty"` // nil if the port is off
}

// PostgresListener says where clients reach a broker's PostgreSQL port.
type PostgresListener struct {
	Host     string `json:"host,omitempty"` // empty if it is the broker's advertised host
	Port     int    `json:"port"`
	Database string `json:"database"`
	TLS      bool   `json:"tls"`
}

// HTTPListener says where a broker serves the catalog, the schema registry and the JSON API. It is zero if unknown.
type HTTPListener struct {
	Host           string `json:"host,omitempty"` // empty if it listens on all addresses
	Port           int    `json:"port"`
	AdvertisedPort int    `json:"advertised_port,omitempty"`
	TLS            bool   `json:"tls"`
}

// Columns is what decides which columns a topic's next records get. Unlike a table's description, it costs the broker
// no listing of the store.
type Columns struct {
	Schema       json.RawMessage `json:"schema,omitempty"` // as Iceberg writes it; nil before the table exists
	Ends         map[int32]int64 `json:"ends"`             // by partition, the first offset that is not in the table
	MaxColumns   int             `json:"max_columns"`
	MaxNameBytes int             `json:"max_name_bytes"`
}

// Timeout is how long a broker works on a report at most.
const Timeout = 5 * time.Minute

// minVersion is the first version of DescribeConfigs whose strings can exceed 32 KiB.
const minVersion = 4

// Request returns the request for a report.
func Request(name string) *kmsg.DescribeConfigsRequest {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ConfigNames: []string{name}},
	}
	return req
}

// Requested returns the name of the report that a request asks for, if it asks for one.
func Requested(req *kmsg.DescribeConfigsRequest) (name string, ok bool) {
	if req.Version < minVersion || len(req.Resources) != 1 {
		return "", false
	}

	r := &req.Resources[0]
	if r.ResourceType != kmsg.ConfigResourceTypeBroker || r.ResourceName != "" || len(r.ConfigNames) != 1 {
		return "", false
	}
	return r.ConfigNames[0], strings.HasPrefix(r.ConfigNames[0], prefix)
}
