package kafkaadmin

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

// Identify returns what the first of a client's seed brokers that responds says of itself, and that seed's index. It
// avoids the advertised addresses, which may be unreachable from here or lead to another cluster. It needs no permission.
func Identify(ctx context.Context, client *kgo.Client) (_ reportwire.Broker, seed int, failure error) {
	for i, seed := range client.SeedBrokers() {
		broker, err := identify(ctx, seed)
		if err == nil {
			return broker, i, nil
		}
		failure = cmp.Or(failure, err)
	}
	return reportwire.Broker{}, 0, failure
}

func identify(ctx context.Context, seed *kgo.Broker) (broker reportwire.Broker, _ error) {
	report, err := reportwire.Request(reportwire.Self).RequestWith(ctx, seed)
	if err == nil {
		err = decodeReport(report, reportwire.Self, &broker)
	}
	if err == nil {
		return broker, nil
	}

	// Other Kafka brokers ignore or refuse that request.
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	resp, err := req.RequestWith(ctx, seed)
	if err != nil {
		return broker, err
	}
	if resp.ClusterID == nil {
		return broker, errors.New("the broker does not name its cluster")
	}

	broker.Cluster = *resp.ClusterID
	for _, b := range resp.Brokers {
		broker.Brokers = append(broker.Brokers, net.JoinHostPort(strings.Trim(b.Host, "[]"), strconv.Itoa(int(b.Port))))
	}
	return broker, nil
}
