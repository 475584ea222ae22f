package redisio

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// maxRedirects is how often a redirected request is sent again. The pauses before that add up to 310 ms.
const maxRedirects = 5

// Redirected reports whether the request was refused because its slot has moved or is migrating.
func (e *RefusedError) Redirected() bool { return redisconn.Redirected(resp.Error(e.Code)) }

// NotServed reports whether a Cluster node refused a command without running it.
func NotServed(reply resp.Error) bool {
	return redisconn.Redirected(reply) || reply.Code() == "CLUSTERDOWN"
}

// followRedirects repeats a request while Redis redirects it. It never follows ASK: during a migration a partition's
// keys are split between two nodes, and neither has a consistent view.
func (c *Client) followRedirects(ctx context.Context, request func() error) error {
	backoff := wait.Backoff{First: 10 * time.Millisecond, Max: 160 * time.Millisecond}
	for redirects := 0; ; redirects++ {
		err := request()
		if err == nil || !c.opts.Cluster {
			return err
		}
		reply, _ := errors.AsType[resp.Error](err)
		c.topology.Observe(reply)
		if !redisconn.Redirected(reply) || redirects == maxRedirects || !backoff.Sleep(ctx) {
			return err
		}
	}
}

// Do sends one small command to the node that holds its key. An error reply is returned as an error.
func (c *Client) Do(ctx context.Context, request []byte) (v resp.Value, err error) {
	key := ""
	if c.opts.Cluster {
		key, _ = resp.CommandKey(request)
	}
	err = c.followRedirects(ctx, func() (err error) {
		v, err = c.nodeOf(key).commands.value(ctx, request)
		return err
	})
	return v, err
}

// ReadAll pipelines read-only commands and stores one reply for each in replies. Commands for one node run in order,
// and a command without a key goes to the same node as the previous one. If any key's slot is not served, the whole
// call fails. The values of the entries that XINFO STREAM shows are cut after StreamInfoBytes.
func (c *Client) ReadAll(ctx context.Context, request []byte, replies []resp.Value) (err error) {
	if c.opts.Cluster {
		err = c.followRedirects(ctx, func() error { return c.scatter(ctx, request, replies) })
	} else {
		err = c.nodeOf("").pipeline(ctx, request, replies)
	}
	if err != nil {
		return fmt.Errorf("read from redis: %w", err)
	}
	return nil
}

// StreamInfoBytes is enough for the header of a batch, and to tell that an entry is large. Whole entries would be
// megabytes of garbage for each partition.
const StreamInfoBytes = 4 << 10

var streamInfoCommand = []byte("*3\r\n$5\r\nXINFO\r\n$6\r\nSTREAM\r\n")

func (n *node) pipeline(ctx context.Context, request []byte, replies []resp.Value) error {
	return n.commands.do(ctx, request, func(r *resp.Reader) (err error) {
		commands := request
		for i := 0; err == nil && i < len(replies); i++ {
			if bytes.HasPrefix(commands, streamInfoCommand) {
				replies[i], err = r.CutValue(StreamInfoBytes)
			} else {
				replies[i], err = r.Value()
			}
			_, size := resp.CommandKey(commands)
			commands = commands[size:]
		}
		return err
	})
}

// scatter splits a pipeline by node.
func (c *Client) scatter(ctx context.Context, request []byte, replies []resp.Value) error {
	commands := make([][]byte, len(replies))
	nodes := make([]*node, len(replies))
	last := ""
	for i := range replies {
		key, size := resp.CommandKey(request)
		last = cmp.Or(key, last)
		nodes[i] = c.nodeOf(last)
		commands[i], request = request[:size], request[size:]
	}
	return cmp.Or(byNode(nodes, commands, replies, func(n *node, commands [][]byte) ([]resp.Value, error) {
		values := make([]resp.Value, len(commands))
		if err := n.pipeline(ctx, slices.Concat(commands...), values); err != nil {
			return nil, err
		}
		for _, v := range values {
			if reply, ok := v.Err().(resp.Error); ok && NotServed(reply) {
				return nil, reply
			}
		}
		return values, nil
	})...)
}

// byNode calls read once for each distinct node, concurrently, with the inputs at that node's positions, and stores the
// results at the same positions of out. It returns one error per input.
func byNode[In, Out any](nodes []*node, in []In, out []Out, read func(*node, []In) ([]Out, error)) []error {
	positions := map[*node][]int{}
	for i, n := range nodes {
		positions[n] = append(positions[n], i)
	}
	errs := make([]error, len(in))
	var wg sync.WaitGroup
	for n, at := range positions {
		wg.Go(func() {
			inputs := make([]In, len(at))
			for k, i := range at {
				inputs[k] = in[i]
			}
			results, err := read(n, inputs)
			for k, i := range at {
				if k < len(results) {
					out[i] = results[k]
				} else {
					errs[i] = err
				}
			}
		})
	}
	wg.Wait()
	return errs
}

// Slotted is a set of keys that share a hash slot.
type Slotted interface {
	// SlotKey returns one of the keys.
	SlotKey() string
}

// ReadEach reads one result for each set of keys. In a Cluster, a dead shard or a migrating slot affects only its own
// keys, whose results come from failed. It returns an error if nothing could be read.
func ReadEach[K Slotted, T any](
	ctx context.Context, c *Client, keys []K, read func(context.Context, []K) ([]T, error), failed func(error) T,
) ([]T, error) {
	if !c.opts.Cluster || len(keys) == 0 {
		return read(ctx, keys)
	}
	nodes, results := make([]*node, len(keys)), make([]T, len(keys))
	for i, k := range keys {
		nodes[i] = c.nodeOf(k.SlotKey())
	}
	errs := byNode(nodes, keys, results, func(_ *node, keys []K) ([]T, error) {
		return skipMigrating(ctx, keys, read, failed)
	})
	if !slices.Contains(errs, nil) {
		return nil, errs[0]
	}
	for i, err := range errs {
		if err != nil {
			results[i] = failed(err)
		}
	}
	return results, nil
}

// skipMigrating calls read. After an ASK redirect it calls read again without the keys of the migrating slot.
func skipMigrating[K Slotted, T any](
	ctx context.Context, keys []K, read func(context.Context, []K) ([]T, error), failed func(error) T,
) ([]T, error) {
	results, err := read(ctx, keys)
	reply, _ := errors.AsType[resp.Error](err)
	slot := -1
	_, _ = fmt.Sscanf(string(reply), "ASK %d", &slot)
	migrating := func(k K) bool { return redisconn.Slot(k.SlotKey()) == slot }
	if slot < 0 || !slices.ContainsFunc(keys, migrating) {
		return results, err
	}
	results, restErr := skipMigrating(ctx, slices.DeleteFunc(slices.Clone(keys), migrating), read, failed)
	if restErr != nil {
		return nil, restErr
	}
	for i, k := range keys {
		if migrating(k) {
			results = slices.Insert(results, i, failed(err))
		}
	}
	return results, nil
}

// Pool selects the connections for a large read.
type Pool int

// Fetches and background scans have separate pools, so that neither waits for the other.
const (
	FetchPool Pool = iota
	ScanPool
)

// Read sends a request to the node that holds key, and passes the reply to parse. It follows redirects and may retry on
// a new connection, so parse can be called more than once.
func (c *Client) Read(
	ctx context.Context, pool Pool, key string, request []byte, parse func(*resp.Reader) error,
) error {
	return c.followRedirects(ctx, func() error { return c.nodeOf(key).pool(pool).do(ctx, request, parse) })
}

func (n *node) pool(kind Pool) *readPool {
	switch {
	case kind == FetchPool:
		return n.fetches
	case n.distance.far():
		return n.farScans
	}
	return n.scans
}
