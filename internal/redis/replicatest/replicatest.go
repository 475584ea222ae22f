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

// Start gives a server a replica.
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

// Confirm is that of Replicas for other clients of the primary. One that connected before the replica did knows the
// primary by an earlier replication id.
func (p Pair) Confirm(_ redisconn.Identity, minInSync int, done func(error)) {
	p.Replicas().Confirm(redisconn.IdentityOf(p.Client, ""), minInSync, done)
}

// Cut promotes the replica, while the primary goes on accepting writes.
func (p Pair) Cut() { p.Replica.Do("REPLICAOF", "NO", "ONE") }
