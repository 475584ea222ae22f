package serve

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net"
	"path/filepath"
	"strconv"

	"github.com/korvet-io/korvet/internal/app"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/tempdir"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// Addresses is the line that an ephemeral server prints when it is ready.
type Addresses struct {
	BootstrapServers string `json:"bootstrap_servers"`
	SchemaRegistry   string `json:"schema_registry"`
	Catalog          string `json:"catalog"`
	Console          string `json:"console"`
	Redis            string `json:"redis"`
	DataDir          string `json:"data_dir"`
	Postgres         string `json:"postgres,omitempty"`
}

// Ephemeral runs a broker whose Redis and tables end with it, and prints its Addresses when it is ready.
func Ephemeral(ctx context.Context, e *process.Env, sources config.Sources) (err error) {
	dir, err := tempdir.New(e)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Remove()) }()

	sources.Ephemeral = dir.Path
	o, err := Options(e, sources)
	if err != nil {
		return err
	}
	o.LockDir = filepath.Join(dir.Path, "locks")

	return runOnce(ctx, o, func(broker *app.Broker) error {
		password, err := redisproc.Password(dir.Path)
		if err != nil {
			return err
		}
		return json.NewEncoder(e.RawOut).Encode(addressesOf(broker, o.Config, password))
	})
}

func addressesOf(broker *app.Broker, c *config.Config, redisPassword string) Addresses {
	_, portText, _ := net.SplitHostPort(broker.KafkaAddr()) // the listener has made it
	port, _ := strconv.Atoi(portText)
	port = cmp.Or(c.Broker.AdvertisedPort, port)
	http := "http://" + broker.HTTPAddr()
	if c.HTTP.TLS.Enabled {
		http = "https://" + broker.HTTPAddr()
	}
	return Addresses{
		BootstrapServers: net.JoinHostPort(c.Broker.AdvertisedHost, strconv.Itoa(port)),
		SchemaRegistry:   http,
		Catalog:          http + "/iceberg",
		Console:          http,
		Redis:            "redis://default:" + redisPassword + "@" + broker.RedisAddr(),
		DataDir:          c.Redis.DataDir,
		Postgres:         broker.PostgresURL(),
	}
}
