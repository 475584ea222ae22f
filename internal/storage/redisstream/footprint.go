package redisstream

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Footprint is the Redis memory that a partition's streams use.
type Footprint struct {
	Bytes  int64
	Copied int64 // the part in sealed segments that the remote tier has
}

// Footprints measures partitions, in order, without reading their entries. One that cannot be read, because its slot is
// moving or its registry is damaged, counts as empty.
func (s *Store) Footprints(ctx context.Context, keys []Keys) ([]Footprint, error) {
	return redisio.ReadEach(ctx, s.Client, keys, s.nodeFootprints, func(error) Footprint { return Footprint{} })
}

func (s *Store) nodeFootprints(ctx context.Context, keys []Keys) ([]Footprint, error) {
	all := make([]Footprint, 0, len(keys))
	for page := range slices.Chunk(keys, keysPerPipeline) {
		footprints, err := s.pageFootprints(ctx, page)
		if err != nil {
			return nil, err
		}
		all = append(all, footprints...)
	}
	return all, nil
}

func (s *Store) pageFootprints(ctx context.Context, keys []Keys) ([]Footprint, error) {
	var request []byte
	for _, k := range keys {
		request = resp.AppendCommand(request, "HGETALL", k.Segments)
	}
	registries := make([]resp.Value, len(keys))
	if err := s.ReadAll(ctx, request, registries); err != nil {
		return nil, err
	}
	footprints := make([]Footprint, len(keys))
	var streams []string // whose size the registry does not have
	var owners []int
	for i, k := range keys {
		var status PartitionStatus
		if registries[i].Err() != nil || status.parseRegistry(registries[i]) != nil {
			continue
		}
		streams = append(streams, k.Stream)
		owners = append(owners, i)
		for _, seg := range status.Segments {
			if seg.Bytes < 0 {
				streams = append(streams, k.Segment(seg.Number))
				owners = append(owners, i)
				continue
			}
			footprints[i].Bytes += seg.Bytes
			if seg.Last < status.TieredEnd {
				footprints[i].Copied += seg.Bytes
			}
		}
	}
	sizes, err := s.MemoryUsage(ctx, streams, 0)
	for i, bytes := range sizes {
		footprints[owners[i]].Bytes += bytes
	}
	return footprints, err
}
