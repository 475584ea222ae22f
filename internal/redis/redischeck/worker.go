package redischeck

import (
	"context"
	_ "embed"
	"strconv"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

//go:embed scripts/worker.lua
var workerScript string

// WorkerFacts describe whether a storage worker can run on this Redis, and the health of the latest one.
type WorkerFacts struct {
	TrialErr  error             // the worker's commands could not be tested
	Refused   string            // the commands that Redis refuses
	MemoryErr error             // MEMORY USAGE is refused
	Lease     map[string]string // the fields of its lease; empty if no worker ever ran
	LeaseErr  error             // the lease cannot be read
}

func (w *WorkerFacts) read(ctx context.Context, client rueidis.Client, namespace string) (err error) {
	key := redisconn.KeyOn(client, namespace+":storage:check")
	trial := client.B().Eval().Script(workerScript).Numkeys(2).Key(key, key+":{"+key+"}").Build()
	w.Refused, w.TrialErr, err = runText(ctx, client, trial)
	if err != nil {
		return err
	}
	err = client.Do(ctx, client.B().MemoryUsage().Key(key).Build()).Error()
	if !rueidis.IsRedisNil(err) {
		w.MemoryErr, err = refusal(err)
		if err != nil {
			return err
		}
	}
	w.Lease, err = client.Do(ctx, client.B().Hgetall().Key(namespace+":storage:worker").Build()).AsStrMap()
	// another shard holds it
	if reply, ok := rueidis.IsRedisErr(err); ok && redisconn.Redirected(resp.Error(reply.Error())) {
		return nil
	}
	w.LeaseErr, err = refusal(err)
	return err
}

const workerImpact = "retention, compaction and copying to the remote tier depend on the storage worker"

// workerCommands reports commands that the storage worker needs and Redis refuses.
func workerCommands(f Facts, u Use) []Finding {
	found := Finding{Check: "commands", Level: OK, Seen: "it runs the storage worker's commands"}
	switch w := f.Worker; {
	case !u.Messages:
		return nil
	case w.TrialErr != nil:
		found.Level, found.Why = Warning, workerImpact
		found.Seen = "cannot try the storage worker's commands: " + w.TrialErr.Error()
	case w.Refused != "":
		found.Level, found.Why = Error, workerImpact
		found.Seen = "it refuses " + w.Refused
		found.Cure = "enable these commands for korvet's user"
	case w.MemoryErr != nil:
		found.Level, found.Seen = Warning, "it refuses MEMORY USAGE"
		found.Why = "stream sizes are estimated from samples, so segment.bytes and retention.bytes are approximate"
	}
	return one(found)
}

// workerHealth reports a failure that the worker recorded in its lease, or an expired lease.
func workerHealth(f Facts, u Use) []Finding {
	lease := f.Worker.Lease
	noWorker := lease["owner"] == "" && f.Worker.LeaseErr == nil
	if !u.Messages || noWorker {
		return nil
	}
	until, _ := strconv.ParseInt(lease["until"], 10, 64)
	expired := time.UnixMicro(f.number("server_time_usec")).Sub(time.UnixMilli(until))
	found := Finding{Check: "worker", Level: OK, Seen: "storage worker " + lease["owner"] + " reports no failure"}
	switch {
	case f.Worker.LeaseErr != nil:
		found.Level, found.Why = Error, workerImpact
		found.Seen = "cannot read the storage worker's lease: " + f.Worker.LeaseErr.Error()
		found.Cure = u.Namespace + ":storage:worker must be a hash that korvet's user may access"
		if strings.Contains(found.Seen, "CLUSTERDOWN") {
			found.Cure = "restore the failed shard first; redis-cli --cluster check names it"
		}
	case expired > 0:
		found.Level, found.Why = Warning, workerImpact
		found.Seen = "no storage worker has held the lease for " + expired.Round(time.Second).String()
		found.Cure = "if a broker with korvet.storage.worker.enabled is running, read its log"
	case lease["failure"] != "":
		found.Level, found.Why = Error, workerImpact
		found.Seen = "storage worker " + lease["owner"] + " keeps failing: " + lease["failure"]
		found.Cure = "remove the cause; for failing copies, the findings about tables in 'korvet doctor' name it"
	}
	return one(found)
}
