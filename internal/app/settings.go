package app

import (
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/kafka/api"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

func apiSettings(c *config.Config, kafka []config.KafkaSetting) api.Settings {
	s := api.NewSettings(c)
	s.Broker = append(brokerSettings(kafka), api.BrokerFacts(c)...)
	return s
}

func partitionSettings(c *config.Config, owner string) partition.Settings {
	s := partition.NewSettings(c)
	s.Owner = owner
	return s
}

func brokerSettings(list []config.KafkaSetting) []api.BrokerSetting {
	types := map[string]topicconfig.Type{
		"boolean": topicconfig.Boolean, "int": topicconfig.Int, "long": topicconfig.Long, "string": topicconfig.String,
	}
	var settings []api.BrokerSetting
	for _, k := range list {
		b := api.BrokerSetting{Name: k.Name, Type: types[k.Type], Value: k.Value, Set: k.Set, Pool: k.Pool, Doc: k.Doc}
		if k.Dynamic {
			b.Parse = func(value string) (string, error) {
				parsed, err := config.ParseKafka(k.Name, value)
				if err != nil {
					err = &topicconfig.InvalidError{Name: k.Name, Value: value, Reason: "Value " + err.Error()}
				}
				return parsed, err
			}
		}
		settings = append(settings, b)
	}
	return settings
}

func (p *parts) metadataOptions(schema *topicconfig.Schema, listeners map[string]metadata.Endpoint) metadata.Options {
	c := &p.cfg.Broker
	return metadata.Options{
		Namespace: p.cfg.Namespace,
		BrokerID:  c.ID,
		Host:      c.AdvertisedHost,
		Port:      int32(c.AdvertisedPort),
		Listeners: listeners,
		OwnHosts:  countOwnHosts(&p.cfg),
		Tables:    tablesLocation(&p.cfg),
		CreatedBy: p.createdBy(),
		Timeout:   metadataTimeout(&p.cfg),
		NoBroker:  !c.Enabled,
		Heartbeat: c.HeartbeatInterval,
		Stale:     c.StaleAfter,
		Schema:    schema,
		Log:       p.log.With(componentKey, "metadata"),
	}
}

// metadataTimeout bounds a request for metadata. A slower heartbeat would already be stale.
func metadataTimeout(c *config.Config) time.Duration {
	return min(c.Redis.Timeout, max(c.Broker.StaleAfter, time.Second))
}
