package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/korvet-io/korvet/internal/app"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/datadir"
)

// removeLeftoversFlag makes korvet server clean up after ephemeral servers that were killed, and exit.
const removeLeftoversFlag = "remove-leftovers"

// addresses is the line that an ephemeral server prints when it is ready.
type addresses struct {
	BootstrapServers string `json:"bootstrap_servers"`
	SchemaRegistry   string `json:"schema_registry"`
	Catalog          string `json:"catalog"`
	Console          string `json:"console"`
	Redis            string `json:"redis"`
	DataDir          string `json:"data_dir"`
	Postgres         string `json:"postgres,omitempty"`
}

// newTemporaryDir creates a data directory that ends with this process, after removing those of killed ones.
func newTemporaryDir(e *env) (*datadir.Temporary, error) {
	if err := datadir.RemoveLeftovers(); err != nil {
		e.warn(err.Error())
	}

	program, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	return datadir.NewTemporary([]string{program, "server", "--" + removeLeftoversFlag})
}

// serveEphemeral runs a broker whose Redis and tables end with it. It reads a settings file only if one is named.
func serveEphemeral(ctx context.Context, e *env, file string) (err error) {
	fixed := []string{"--korvet.broker.enabled=true"} // a worker alone would use the Redis on localhost
	if err := checkFixed("server --ephemeral", e.settings, fixed); err != nil {
		return usageError{err}
	}
	dir, err := newTemporaryDir(e)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Remove()) }()

	sources := e.sources(file, slices.Concat(e.settings, fixed))
	sources.NoFile = file == ""
	sources.Ephemeral = dir.Path
	o, err := e.brokerOptions(sources)
	if err != nil {
		return err
	}
	o.LockDir = filepath.Join(dir.Path, "locks")
	return serveOnce(ctx, o, func(broker *app.Broker) error {
		return json.NewEncoder(e.rawOut).Encode(addressesOf(broker, o.Config))
	})
}

func addressesOf(broker *app.Broker, c *config.Config) addresses {
	_, portText, _ := net.SplitHostPort(broker.KafkaAddr()) // the listener has made it
	port, _ := strconv.Atoi(portText)
	port = cmp.Or(c.Broker.AdvertisedPort, port)
	http := "http://" + broker.HTTPAddr()
	if c.HTTP.TLS.Enabled {
		http = "https://" + broker.HTTPAddr()
	}
	return addresses{
		BootstrapServers: net.JoinHostPort(c.Broker.AdvertisedHost, strconv.Itoa(port)),
		SchemaRegistry:   http,
		Catalog:          http + "/iceberg",
		Console:          http,
		Redis:            broker.Redis().URI,
		DataDir:          c.Redis.DataDir,
		Postgres:         broker.PostgresURL(),
	}
}
