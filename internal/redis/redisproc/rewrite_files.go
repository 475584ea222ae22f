package redisproc

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisfiles"
)

var errNoRoom = errors.New("its disk has no room for a new append-only file")

// RewriteFiles removes deleted data from the append-only file of the server that runs in o.Dir. Any process may call it.
// It returns the paths of the other files that may hold such data, which are the operator's to delete.
func RewriteFiles(ctx context.Context, o Options) (copies []string, _ error) {
	address, running := RunningAddr(o.Dir)
	if !running {
		return nil, errors.New("it is not running")
	}
	options := redisconn.Options{Address: address, DialChild: RunningFiles(o.Dir).Dial, DialTimeout: replyLimit}
	server, err := redisconn.DialServer(ctx, options)
	if err != nil {
		return nil, err
	}
	defer server.Close()

	dump := statDump(o.Dir)
	info, err := server.Do(ctx, "INFO")
	if err != nil {
		return nil, err
	}
	if o.Detached {
		removeReceivedCopy(o.Dir, dump, info.Str)
	}

	missing := parseAOFStatus(info.Str).snapshotSize() - o.room().Most
	if missing > 0 {
		return nil, fmt.Errorf("%w: free %d bytes", errNoRoom, missing)
	}

	// The patterns also match what an operator has renamed, such as appendonlydir.old.
	files, err := redisfiles.List(o.Dir, "*.rdb*", singleAOF+"*", aofDir+"*", damagedPrefix+"*")
	if err != nil {
		return nil, err
	}
	if err := server.RewriteAOF(ctx); err != nil {
		return nil, err
	}
	return files.Unchanged(), nil
}

// RewriteFiles calls the function of that name for this server.
func (p *Process) RewriteFiles(ctx context.Context) (copies []string, _ error) {
	o := p.opt
	o.Dir = p.dir
	return RewriteFiles(ctx, o)
}
