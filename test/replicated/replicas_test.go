package replicated

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/test/harness"
)

// awaitReplicas waits until each seed broker lists three replicas of every partition, all in sync but the offline ones.
func awaitReplicas(t *testing.T, client *kgo.Client, offline ...int32) {
	t.Helper()
	for _, broker := range client.SeedBrokers() {
		eventually(t, func() error {
			resp, err := kmsg.NewPtrMetadataRequest().RequestWith(limited(t), broker)
			if err != nil || len(resp.Topics) == 0 {
				return fmt.Errorf("no topics: %v", err)
			}

			for _, p := range resp.Topics[0].Partitions {
				counted := len(p.Replicas) == 3 && len(p.ISR) == 3-len(offline)
				if !counted || p.Replicas[0] != p.Leader || !slices.Equal(p.OfflineReplicas, offline) {
					return fmt.Errorf("partition %+v, want %v offline", p, offline)
				}
			}
			return nil
		})
	}
}

func TestKafkasToolsSeeTheReplicas(t *testing.T) {
	slow(t)
	const partitions = 12
	p := harness.StartPeers(t, 3)
	further := p.NewMachine(3, t.TempDir())
	further.Launch()
	further.AwaitReady()
	client, err := kgo.NewClient(kgo.SeedBrokers(p.Machines[0].Addr, further.Addr))
	must(t, err)
	defer client.Close()
	admin := kadm.NewClient(client)

	created, err := admin.CreateTopic(limited(t), partitions, -1, nil, "events")
	must(t, err)
	if created.ReplicationFactor != 3 {
		t.Errorf("the topic was created with %d replicas", created.ReplicationFactor)
	}
	awaitReplicas(t, client)

	described, err := admin.DescribeBrokerConfigs(limited(t), 0)
	must(t, err)
	settings := map[string]string{}
	for _, c := range described[0].Configs {
		settings[c.Key] = c.MaybeValue()
	}
	if settings["default.replication.factor"] != "3" || settings["min.insync.replicas"] != "2" {
		t.Errorf("broker settings: %v", settings)
	}

	eventually(t, func() error {
		dirs, err := admin.DescribeAllLogDirs(limited(t), nil)
		listed := 0
		dirs.Each(func(d kadm.DescribedLogDir) { listed += len(d.Topics["events"]) })
		if listed != 3*partitions {
			return fmt.Errorf("the log directories have %d replicas: %v", listed, err)
		}
		return nil
	})

	p.Machines[2].Stop()
	awaitReplicas(t, client, 2)
	p.Machines[2].Launch()
	awaitReplicas(t, client)
}
