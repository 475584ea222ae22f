package migrate

import (
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Cluster accesses a cluster through its Kafka port, with read_committed isolation. It is safe for concurrent use.
type Cluster struct {
	Client *kgo.Client
	Admin  *kadm.Client
	Name   string // for messages; may be empty
}

// NewCluster wraps a client, which the caller still has to close.
func NewCluster(client *kgo.Client) *Cluster {
	return &Cluster{Client: client, Admin: kadm.NewClient(client)}
}
