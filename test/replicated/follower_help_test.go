package replicated

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/test/harness"
)

// askPrimaryRedis runs a command on the primary's Redis, and returns the text of its reply.
func askPrimaryRedis(t *testing.T, p *harness.Peers, command ...string) string {
	t.Helper()
	conn, err := p.Cluster().DialPrimary(limited(t))
	must(t, err)
	session := redisconn.NewSession(conn, conn)
	defer session.Close()

	replies, err := session.Call(limited(t), waitLimit, command)
	must(t, err)
	must(t, replies[0].Err())
	return replies[0].Str
}

func TestAFurtherBrokerSlowsDownForACopyUntilItIsStuck(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3)
	follower := p.Machines[(p.AwaitHealthy().Primary+1)%3]
	further := p.NewMachine(3, t.TempDir())
	further.Launch()
	further.AwaitReady()

	follower.Stop()
	follower.LoseDisk()
	askPrimaryRedis(t, p, "CONFIG", "SET", "client-output-buffer-limit", "replica 16mb 0 0")
	askPrimaryRedis(t, p, "CONFIG", "SET", "rdb-key-save-delay", "60000000") // in microseconds
	follower.Launch()
	defer follower.Stop() // The other members would put off their stops for its copy.
	eventually(t, func() error {
		if !strings.Contains(askPrimaryRedis(t, p, "INFO"), "rdb_bgsave_in_progress:1") {
			return errors.New("the copy has not begun")
		}
		return nil
	})

	client, err := kgo.NewClient(kgo.SeedBrokers(further.Addr))
	must(t, err)
	defer client.Close()
	_, err = kadm.NewClient(client).CreateTopic(limited(t), 1, -1, nil, "events")
	must(t, err)
	for range 12 {
		record := &kgo.Record{Topic: "events", Value: make([]byte, 512<<10)}
		must(t, client.ProduceSync(limited(t), record).FirstErr())
	}

	for _, line := range []string{"slowing producers down until", "no longer slowing producers down", "full speed again"} {
		eventually(t, func() error {
			if !strings.Contains(further.Logs(), line) {
				return fmt.Errorf("the further broker has not logged %q", line)
			}
			return nil
		})
	}
}
