package schemastore

import (
	"context"
	_ "embed"
	"errors"
	"math"
	"strconv"

	"github.com/redis/rueidis"
	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

//go:embed scripts/next_id.lua
var nextIDLua string

const blockSize = 1000

// ErrNoIDs means that the highest id in use is too close to the largest 32-bit integer.
var ErrNoIDs = errors.New("no schema ids are left above the highest one in use")

// idIssuer issues ids from blocks. A block belongs to one Redis server: after a restart or failover, which may have
// lost the latest ids, the next one comes from a new block. Without an object store to reserve blocks in, the clock
// takes its place.
type idIssuer struct {
	opt    Options
	redis  rueidis.Client
	key    string
	script *rueidis.Lua
	first  redisconn.Identity // of the server when this process started

	busy    *semaphore.Weighted // a lock that guards what follows
	limit   int64               // the end of the last block that this process reserved
	last    int32               // the last id that this process issued by the clock
	started bool                // the registry is not new, even if Redis has no trace of it
}

func newIDIssuer(client rueidis.Client, opt Options) *idIssuer {
	key := opt.Namespace + ":" + IndexHash + ":ids"
	return &idIssuer{
		opt: opt, redis: client, key: key, script: rueidis.NewLuaScript(nextIDLua),
		first: redisconn.IdentityOf(client, key), busy: semaphore.NewWeighted(1),
	}
}

func (d *idIssuer) next(ctx context.Context, used int32) (int32, error) {
	if err := d.busy.Acquire(ctx, 1); err != nil {
		return 0, unavailable("issue schema id", err)
	}
	defer d.busy.Release(1)
	if d.opt.Archive == nil {
		return d.nextByClock(ctx, used)
	}
	for first := int64(0); ; {
		server := redisconn.IdentityOf(d.redis, d.key)
		reply, err := d.run(ctx, server, used, first)
		switch {
		case err != nil:
			return 0, unavailable("issue schema id", err)
		case redisconn.IdentityOf(d.redis, d.key) != server: // the script may have run on the next server
			first = 0
		case reply[0] > 0:
			return int32(reply[0]), nil
		default:
			first, err = d.reserve(ctx, max(reply[1], int64(used)+1, d.limit))
			if err != nil {
				return 0, err
			}
		}
	}
}

func (d *idIssuer) run(ctx context.Context, server redisconn.Identity, used int32, first int64) ([]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, d.opt.Timeout)
	defer cancel()
	return d.script.Exec(ctx, d.redis, []string{d.key}, []string{
		server.RunID + " " + server.ReplID, strconv.Itoa(int(used)),
		strconv.FormatInt(first, 10), strconv.FormatInt(d.limit, 10),
	}).AsIntSlice()
}

// reserve returns the first id, at least from, of a block that was never used, and sets limit to its end.
func (d *idIssuer) reserve(ctx context.Context, from int64) (int64, error) {
	block := (from + blockSize - 1) / blockSize
	if from == 1 {
		block = 0
	}
	block, err := d.opt.Archive.reserveBlock(ctx, block)
	if err != nil {
		return 0, err
	}
	d.limit = (block + 1) * blockSize
	if d.limit > math.MaxInt32 {
		return 0, ErrNoIDs
	}
	return max(block*blockSize, 1), nil
}
