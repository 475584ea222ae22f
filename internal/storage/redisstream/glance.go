package redisstream

import (
	"context"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Glance is a few figures of a partition, at a fraction of a status's cost. On one Redis server, they change with every append,
// roll, expiry and DeleteRecords of a segmented partition.
type Glance struct {
	Length               int64 // of the open segment
	Open, Start, Trimmed string
	Err                  error // why this partition could not be read
}

// ReadGlances reads those of some partitions, in order.
func (s *Store) ReadGlances(ctx context.Context, keys []Keys) ([]Glance, error) {
	return redisio.ReadEach(ctx, s.Client, keys, s.readNodeGlances, func(err error) Glance { return Glance{Err: err} })
}

func (s *Store) readNodeGlances(ctx context.Context, keys []Keys) ([]Glance, error) {
	glances := make([]Glance, 0, len(keys))
	for page := range slices.Chunk(keys, leadersPerRequest) {
		var request []byte
		for _, k := range page {
			request = resp.AppendCommand(request, "XLEN", k.Stream)
			request = resp.AppendCommand(request, "HMGET", k.Segments, "open", "start", "trimmed")
		}
		replies := make([]resp.Value, 2*len(page))
		if err := s.ReadAll(ctx, request, replies); err != nil {
			return nil, err
		}

		for pair := range slices.Chunk(replies, 2) {
			glances = append(glances, parseGlance(pair[0], pair[1]))
		}
	}
	return glances, nil
}

func parseGlance(length, registry resp.Value) Glance {
	fields := registry.Elems
	if length.Err() != nil || len(fields) != 3 {
		return Glance{Err: fmt.Errorf("read partition: %s %s", length.Text(), registry.Text())}
	}
	return Glance{Length: length.Int, Open: fields[0].Str, Start: fields[1].Str, Trimmed: fields[2].Str}
}
