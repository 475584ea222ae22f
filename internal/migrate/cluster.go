package migrate

import (
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
)

// Cluster accesses a cluster through its Kafka port. It is safe for concurrent use.
type Cluster struct {
	Client *kgo.Client
	Admin  *kadm.Client
	Name   string // for messages; may be empty
}

// NewCluster wraps a client, which the caller still has to close.
func NewCluster(client *kgo.Client) *Cluster {
	return &Cluster{Client: client, Admin: kadm.NewClient(client)}
}

// TopicsPerRequest bounds the topics of one administrative request.
const TopicsPerRequest = 100

// MaxFetchBytes bounds a Fetch response.
const MaxFetchBytes = 8 << 20

// FetchOptions returns the options with which a migration reads through a kafkaadmin.Exchange. It reads with
// read_committed isolation, because a record of an open transaction could not be taken back from the target.
func FetchOptions(partitionBytes int32, wait time.Duration) kafkaadmin.FetchOptions {
	return kafkaadmin.FetchOptions{
		Isolation: kafkaadmin.ReadCommitted, Bytes: MaxFetchBytes, PartitionBytes: partitionBytes, Wait: wait,
	}
}
