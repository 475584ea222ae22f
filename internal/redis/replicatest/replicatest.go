// Package replicatest cuts a test's Redis off from a replica that its clients depend on.
package replicatest

import (
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// Pair is a primary with one replica.
type Pair struct {
	Replica *redistest.Server
	// Client is connected to the primary. Nothing is confirmed for it without the replica.
	Client rueidis.Client
}

// Start gives a server a replica. That changes the server's replication id, which looks like a failover to the clients
// that connected before.
func Start(t testing.TB, primary *redistest.Server) Pair {
	t.Helper()
	replica := primary.Replica()
	client, err := redisconn.NewClient(redisconn.Options{
		Network: "tcp", Address: primary.Addr(), DialTimeout: time.Minute,
		Durability: redisconn.Durability{Namespace: "korvet", Replicas: 1, MinReplicas: 1},
	}, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)

	p := Pair{replica, client}
	redistest.Eventually(t, "the replica to be in sync", func() bool {
		p.Replicas().Count(t.Context())
		return p.Replicas().ConfirmAll(t.Context()) == nil
	})
	return p
}

// Replicas confirms the primary's writes.
func (p Pair) Replicas() *redisconn.Replicas { return redisconn.ReplicasOf(p.Client) }

// Cut promotes the replica, while the primary goes on accepting writes.
func (p Pair) Cut() { p.Replica.Do("REPLICAOF", "NO", "ONE") }
