package topics

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
)

// AddSizes sets the Bytes of each topic whose partitions all report their size in the local tier. It needs DESCRIBE on
// the cluster.
func AddSizes(ctx context.Context, client *kadm.Client, list []Summary) error {
	dirs, err := client.DescribeAllLogDirs(ctx, nil)
	sizes := map[string]map[int32]int64{}
	dirs.Each(func(dir kadm.DescribedLogDir) {
		if err == nil {
			err = dir.Err
		}
		dir.Topics.Each(func(p kadm.DescribedLogDirPartition) {
			if sizes[p.Topic] == nil {
				sizes[p.Topic] = map[int32]int64{}
			}
			sizes[p.Topic][p.Partition] = max(sizes[p.Topic][p.Partition], p.Size) // Kafka reports each replica
		})
	})
	for i := range list {
		if partitions := sizes[list[i].Topic]; len(partitions) == list[i].Partitions {
			list[i].Bytes = new(int64)
			for _, size := range partitions {
				*list[i].Bytes += size
			}
		}
	}
	if err != nil {
		return fmt.Errorf("read the sizes: %w", err)
	}
	return nil
}
