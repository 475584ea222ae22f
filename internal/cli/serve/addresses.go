package serve

import (
	"cmp"
	"net"
	"strconv"

	"github.com/korvet-io/korvet/internal/app"
	"github.com/korvet-io/korvet/internal/config"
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

func AddressesOf(broker *app.Broker, c *config.Config) Addresses {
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
		Redis:            broker.Redis().URI,
		DataDir:          c.Redis.DataDir,
		Postgres:         broker.PostgresURL(),
	}
}
