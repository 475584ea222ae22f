package migrate

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Findings are what a plan tells the operator.
type Findings struct {
	Problems []string `json:"problems"` // reasons why the migration would fail
	Notes    []string `json:"notes"`
}

// NewFindings returns empty lists, which JSON shows as [] instead of null.
func NewFindings() Findings { return Findings{Problems: []string{}, Notes: []string{}} }

// Problemf adds a problem.
func (f *Findings) Problemf(format string, args ...any) {
	f.Problems = append(f.Problems, fmt.Sprintf(format, args...))
}

// Notef adds a note.
func (f *Findings) Notef(format string, args ...any) {
	f.Notes = append(f.Notes, fmt.Sprintf(format, args...))
}

// PartitionSizes returns the bytes of each partition's largest replica, by topic and partition. A nil set asks for all.
// Not every broker supports or allows the request. With an error, the result has what the other brokers have told.
func (c *Cluster) PartitionSizes(ctx context.Context, asked kadm.TopicsSet) (map[string]map[int32]int64, error) {
	dirs, err := c.Admin.DescribeAllLogDirs(ctx, asked)
	sizes := map[string]map[int32]int64{}
	dirs.Each(func(dir kadm.DescribedLogDir) {
		dir.Topics.Each(func(p kadm.DescribedLogDirPartition) {
			if sizes[p.Topic] == nil {
				sizes[p.Topic] = map[int32]int64{}
			}
			sizes[p.Topic][p.Partition] = max(sizes[p.Topic][p.Partition], p.Size)
		})
	})
	return sizes, err
}
