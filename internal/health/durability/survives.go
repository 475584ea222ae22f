package durability

import (
	"cmp"
	"fmt"
	"slices"
)

// waits reports whether acknowledgements wait for the primary's replicas.
func (p Primary) waits() bool { return p.Expected > 0 && !p.noWait }

// spare returns how many more servers may fail while writes continue. It is negative if they are refused already.
func (p Primary) spare() int {
	if !p.waits() {
		return 0
	}
	needed := p.Minimum
	if p.halfMayGo {
		needed--
	}
	return min(p.InSync(), p.Expected) - needed
}

// unprotected reports that a failover could promote a replica that lacks acknowledged writes.
func (p Primary) unprotected() bool { return len(p.Replicas) > 0 && (!p.waits() || p.Minimum == 0) }

// rank orders primaries from the least safe to the safest.
func (p Primary) rank() int {
	switch spare := p.spare(); {
	case spare < 0:
		return 0
	case p.unprotected():
		return 1
	case !p.waits():
		return 2
	default:
		return 3 + spare
	}
}

func (r *Report) weakest() Primary {
	return slices.MinFunc(r.Primaries, func(a, b Primary) int { return cmp.Compare(a.rank(), b.rank()) })
}

// Refusing reports that a primary refuses writes for lack of replicas.
func (r *Report) Refusing() bool {
	if r.Peers != nil {
		return r.Peers.Refusing()
	}
	return slices.ContainsFunc(r.Primaries, func(p Primary) bool { return p.spare() < 0 })
}

// AtRisk reports that the installation is less safe than its replicas could make it.
func (r *Report) AtRisk() bool {
	if r.Peers != nil {
		return r.Peers.AtRisk()
	}
	return slices.ContainsFunc(r.Primaries, func(p Primary) bool {
		lacksReplicas := p.waits() && p.InSync() < p.Expected
		return p.unprotected() || lacksReplicas
	})
}

// survives says in one sentence which failures an installation survives, given its least safe primary.
func survives(p Primary, brokers int) string {
	const subject = "This installation "
	spare := p.spare()
	switch {
	case spare < 0:
		return subject + fmt.Sprintf("refuses acks=all with NOT_ENOUGH_REPLICAS, because %d of the %d replicas of %s "+
			"are in sync.", p.InSync(), p.Expected, p.Address)
	case p.unprotected():
		return subject + "survives the loss of any broker, but a failover of " + p.Address +
			" may lose acknowledged records, because " + p.whyUnprotected() + "."
	case !p.waits():
		return subject + p.survivesAlone()
	case spare == 0 && p.InSync() == 0:
		return subject + "survives no failure of " + p.Address + ", which runs without its replica."
	case spare == 0:
		return subject + "keeps acknowledged records if one more server of " + p.Address +
			" fails, but then refuses writes."
	}
	machines := "one machine"
	if spare > 1 {
		machines = fmt.Sprintf("%d machines", spare)
	}
	sentence := subject + "survives the loss of any " + machines + " without losing an acknowledged record"
	if p.halfMayGo && !p.witnesses {
		sentence += ", unless Redis fails over while brokers still reach the old primary"
	}
	if brokers == 1 {
		sentence += "; clients wait while its only broker is down"
	}
	return sentence + "."
}

func (p Primary) whyUnprotected() string {
	switch {
	case p.noWait:
		return "it refuses WAIT"
	case p.Expected == 0:
		return "korvet does not require its replicas (korvet.redis.replicas)"
	}
	return "korvet.redis.min-replicas is 0"
}

// survivesAlone describes a primary without replicas.
func (p Primary) survivesAlone() string {
	const noReplica = "not the loss of Redis's disk, since Redis shows no replica."
	switch {
	case p.waitAOF:
		return "survives a crash or power failure of any process or machine, but " + noReplica
	case p.aof:
		// With everysec, Redis acknowledges writes that it keeps in memory while an earlier fsync is still running.
		return "survives a crash of any broker, but a crash of Redis or a power failure may lose the last seconds, and " +
			"Redis shows no replica that would cover the loss of its disk."
	}
	return "survives a crash of any broker, but not of Redis, which shows neither a replica nor an AOF."
}
