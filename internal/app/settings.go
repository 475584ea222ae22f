package app

import (
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/kafka/api"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

func (b *Broker) apiSettings() api.Settings {
	s := api.NewSettings(&b.cfg)
	s.Broker = brokerSettings(b.opt.Kafka)
	return s
}

func (b *Broker) partitionSettings(owner string) partition.Settings {
	s := partition.NewSettings(&b.cfg)
	s.Owner = owner
	return s
}

func (b *Broker) metadataOptions(schema *topicconfig.Schema) metadata.Options {
	c := &b.cfg.Broker
	return metadata.Options{
		Namespace: b.cfg.Namespace,
		BrokerID:  c.ID,
		Host:      c.AdvertisedHost,
		Port:      int32(c.AdvertisedPort),
		Listeners: b.endpoints(),
		Tables:    tablesLocation(&b.cfg),
		CreatedBy: "korvet " + b.opt.Version,
		// a slower heartbeat would already be stale
		Timeout:   min(b.cfg.Redis.Timeout, max(c.StaleAfter, time.Second)),
		NoBroker:  !c.Enabled,
		Heartbeat: c.HeartbeatInterval,
		Stale:     c.StaleAfter,
		Schema:    schema,
		Log:       b.log.With(componentKey, "metadata"),
	}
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
