package api

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// DescribeLogDirs (key 35), versions 0 to 5 (KIP-113), reports Redis as the only directory, with the bytes used by each
// replica on this broker. v4 adds the volume size (KIP-827), which is unknown here and reported as -1.
// Version 0, which Kafka 4 dropped, is kept for old clients.

// logDir is the name of the one directory.
const logDir = "redis"

// maxSizeReads bounds the concurrent size lookups of one request.
const maxSizeReads = 16

func (h *logHandler) describeLogDirs(c *call, req *kmsg.DescribeLogDirsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeLogDirsResponse()
	dir := kmsg.NewDescribeLogDirsResponseDir()
	dir.Dir = logDir
	refs := h.localPartitions(c.ctx, req)
	sizes, err := h.sizes(c.ctx, refs)
	if err != nil {
		dir.ErrorCode = errorCode(err)
		resp.Dirs = append(resp.Dirs, dir)
		return resp
	}
	for i, ref := range refs {
		if sizes[i] < 0 {
			continue
		}
		if n := len(dir.Topics); n == 0 || dir.Topics[n-1].Topic != ref.Topic {
			t := kmsg.NewDescribeLogDirsResponseDirTopic()
			t.Topic = ref.Topic
			dir.Topics = append(dir.Topics, t)
		}
		p := kmsg.NewDescribeLogDirsResponseDirTopicPartition()
		p.Partition, p.Size = ref.Partition, sizes[i]
		t := &dir.Topics[len(dir.Topics)-1]
		t.Partitions = append(t.Partitions, p)
	}
	resp.Dirs = append(resp.Dirs, dir)
	return resp
}

// localPartitions lists the requested partitions that have a replica on this broker, grouped by topic. A null list
// requests all. Unknown topics and partitions are omitted.
func (h *logHandler) localPartitions(ctx context.Context, req *kmsg.DescribeLogDirsRequest) []partition.Ref {
	var refs []partition.Ref
	placed := h.brokers.placement()
	self := h.cluster.Self().ID
	add := func(t *metadata.Topic, p int32) {
		if slices.Contains(placed.of(t.ID, p).replicas, self) {
			refs = append(refs, partition.Ref{Topic: t.Name, ID: t.ID, Partition: p})
		}
	}
	if req.Topics == nil {
		for _, t := range h.topics.All() {
			for p := range t.Partitions {
				add(t, p)
			}
		}
		return refs
	}
	seen := map[partition.Ref]bool{}
	for i := range req.Topics {
		t, err := h.topics.Topic(ctx, req.Topics[i].Topic)
		if err != nil {
			continue
		}
		for _, p := range req.Topics[i].Partitions {
			ref := partition.Ref{Topic: t.Name, ID: t.ID, Partition: p}
			if p >= 0 && p < t.Partitions && !seen[ref] {
				seen[ref] = true
				add(t, p)
			}
		}
	}
	return refs
}

// sizes looks up the partitions' sizes in parallel. A partition that was deleted concurrently has size -1.
func (h *logHandler) sizes(ctx context.Context, refs []partition.Ref) ([]int64, error) {
	sizes := make([]int64, len(refs))
	errs := make([]error, len(refs))
	next := make(chan int)
	var wg sync.WaitGroup
	for range min(maxSizeReads, len(refs)) {
		wg.Go(func() {
			for i := range next {
				sizes[i], errs[i] = h.logs.Size(ctx, refs[i])
				if errors.Is(errs[i], partition.ErrUnknownPartition) {
					sizes[i], errs[i] = -1, nil
				}
			}
		})
	}
	for i := range refs {
		next <- i
	}
	close(next)
	wg.Wait()
	return sizes, errors.Join(errs...)
}
