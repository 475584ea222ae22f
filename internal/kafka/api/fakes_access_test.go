package api

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/security/quota"
)

// Kafka's authorized operations where no ACLs are configured.
const (
	allClusterOperations = 1<<5 | 1<<7 | 1<<8 | 1<<9 | 1<<10 | 1<<11 | 1<<12
	allGroupOperations   = 1<<3 | 1<<6 | 1<<8 | 1<<10 | 1<<11
)

type noQuotas struct{}

func (noQuotas) Meter(quota.Client, quota.Kind) *quota.Meter { return nil }
func (noQuotas) Alter(context.Context, []quota.Change) error { return nil }
func (noQuotas) List(context.Context) (map[quota.Entity]map[quota.Kind]float64, error) {
	return nil, nil
}

func (c *fakeCluster) Throttled(string, time.Duration) {}
