package collection

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

const (
	// pageSize is how many partitions are read together.
	pageSize = 256
	// maxAttempts bounds the reads of a partition that keeps changing.
	maxAttempts = 5
)

var errFailover = errors.New("redis restarted or failed over during the scan")

// target is a partition to scan.
type target struct {
	topic     string
	partition int32
}

func (t target) String() string { return fmt.Sprintf("%s-%d", t.topic, t.partition) }

// findings accumulates the result of a scan.
type findings struct {
	l0.Scan
	oldestLive uint64
	idle       map[string]string
}

// scan finds the lowest bound of all partitions, whatever their layout is now, and fails if any cannot be read. The
// time is read first: a partition that is created or fenced later stamps its references above it.
func (c *Collector) scan(ctx context.Context) (began uint64, _ l0.Scan, _ error) {
	clock, err := c.Redis.CheckClock(ctx)
	if err != nil {
		return 0, l0.Scan{}, err
	}
	start := c.Now()
	began = uint64(start.Add(clock.Skew - clock.Ignored).UnixMilli())
	if identity := c.Redis.Identity(); identity != c.identity {
		c.identity, c.idle = identity, nil
	}
	targets, err := c.targets(ctx)
	if err != nil {
		return 0, l0.Scan{}, err
	}
	f := findings{Scan: l0.Scan{Bound: began}, oldestLive: math.MaxUint64, idle: map[string]string{}}
	for page := range slices.Chunk(targets, pageSize) {
		for attempt := 0; len(page) > 0; attempt++ {
			if attempt == maxAttempts {
				return 0, l0.Scan{}, fmt.Errorf("%s: %w", page[0], redisstream.ErrStaleStatus)
			}
			page, err = c.scanPage(ctx, page, &f)
			if err != nil {
				return 0, l0.Scan{}, err
			}
		}
	}
	// A failover must not bring back a reference, and a primary that is cut off lacks those of its successor.
	if err := c.Replicas.ConfirmAll(ctx); err != nil {
		return 0, l0.Scan{}, err
	}
	if c.Redis.Identity() != c.identity {
		return 0, l0.Scan{}, errFailover
	}
	c.idle = f.idle
	f.Ended = began + uint64(c.Now().Sub(start).Milliseconds())
	return began, f.Scan, nil
}

func (c *Collector) targets(ctx context.Context) ([]target, error) {
	topics, err := c.Topics(ctx)
	var targets []target
	for _, t := range topics {
		for p := range t.Partitions {
			targets = append(targets, target{t.Name, p})
		}
	}
	return targets, err
}

// scanPage adds partitions to the findings, and returns those that must be read again. An idle partition costs one
// command.
func (c *Collector) scanPage(ctx context.Context, page []target, f *findings) (again []target, _ error) {
	keys := make([]redisstream.Keys, len(page))
	for i, t := range page {
		keys[i] = redisstream.NewKeys(c.Namespace, t.topic, t.partition)
	}
	tokens, err := c.Redis.Tokens(ctx, keys)
	if err != nil {
		return nil, err
	}
	n := 0
	for i, k := range keys {
		if token, ok := c.idle[k.Stream]; ok && token == tokens[i] {
			f.idle[k.Stream] = token
			continue
		}
		page[n] = page[i]
		keys[n] = k
		tokens[n] = tokens[i]
		n++
	}
	statuses, err := c.Redis.ReadStatuses(ctx, keys[:n])
	if err != nil {
		return nil, err
	}
	for i, t := range page[:n] {
		switch bound, err := c.Redis.ReferenceBound(ctx, keys[i], tokens[i], &statuses[i]); {
		case errors.Is(err, redisstream.ErrStaleStatus):
			again = append(again, t)
		case err != nil:
			return nil, fmt.Errorf("%s: %w", t, err)
		case bound.None:
			f.idle[keys[i].Stream] = tokens[i]
		default:
			f.Bound = min(f.Bound, bound.Ms)
			if bound.Live && bound.Ms < f.oldestLive {
				f.oldestLive, f.Holder = bound.Ms, t.String()
			}
		}
	}
	return again, nil
}
