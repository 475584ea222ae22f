package api

import (
	"strconv"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// BrokerFacts returns the settings of Kafka that korvet does not have, but that tools read, with the values that describe
// this broker. Debezium and ksqlDB, for example, create their topics with default.replication.factor. All are read-only.
func BrokerFacts(c *config.Config) []BrokerSetting {
	replicas := max(1, len(c.Redis.Peers.Addresses()))
	factor := func(name string) BrokerSetting {
		return BrokerSetting{
			Name: name, Type: topicconfig.Int, Value: strconv.Itoa(replicas), Set: replicas > 1,
			Doc: "The number of machines in korvet.peers, or else 1.",
		}
	}
	minimum := func(name string) BrokerSetting {
		return BrokerSetting{
			Name: name, Type: topicconfig.Int, Value: strconv.Itoa(replicas/2 + 1), Set: replicas > 1,
			Doc: "A majority of the machines in korvet.peers, or else 1.",
		}
	}

	return []BrokerSetting{
		factor("default.replication.factor"),
		factor("offsets.topic.replication.factor"),
		factor("transaction.state.log.replication.factor"),
		factor("share.coordinator.state.topic.replication.factor"),
		minimum("transaction.state.log.min.isr"),
		minimum("share.coordinator.state.topic.min.isr"),
		{Name: "delete.topic.enable", Type: topicconfig.Boolean, Value: "true", Doc: "Topics can always be deleted."},
	}
}
