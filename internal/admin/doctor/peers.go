package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/health/durability"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/internal/peers/election"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

const (
	// membersFix is the advice for a replicated cluster that lacks members.
	membersFix = "resolve the findings about the members; see 'korvet docs runbooks/KorvetMemberNotInSync'"
	// primaryFix replaces RedisFix in a replicated cluster, whose Redis no operator runs.
	primaryFix = "run 'korvet doctor' again, since the primary may have changed, or read the primary's log"
	// mismatchFix is the advice for a peers.MismatchError.
	mismatchFix = "use the same korvet.peers, secret and korvet.namespace everywhere, and give each machine its own " +
		"position as korvet.broker.id and its own data directory"
	// versionsFix is the advice for members whose Redis cannot copy from another's.
	versionsFix = "run the same version of Redis on all members; see 'korvet docs guides/upgrading-redis'"

	// memoryTolerance is the share by which the members' maxmemory may differ. Machines of one type report slightly
	// different amounts of memory.
	memoryTolerance = 0.05
)

// replicated checks a replicated cluster. Without a primary it runs only the checks that need no Redis.
func (d diagnosis) replicated(ctx context.Context) []Finding {
	cluster, err := direct.Peers(ctx, d.Config, d.timeout)
	if err != nil {
		return append([]Finding{peersFailure(err)}, Run(ctx, d.disk, d.damagedEnds, d.foreignFiles, d.store)...)
	}
	if cluster.Problem != "" {
		return append(Durability(cluster.Report()), Run(ctx, d.disk, d.damagedEnds, d.foreignFiles, d.store)...)
	}
	findings := d.withRedis(ctx)
	for i := range findings {
		if findings[i].Fix == RedisFix {
			findings[i].Fix = primaryFix
		}
	}
	return findings
}

// membersOnStandby reports the members whose brokers are not registered. Such a member may well be in sync.
func (d diagnosis) membersOnStandby(registered []metadata.Node) (findings []Finding) {
	for id, address := range d.Redis.Peers.Addresses() {
		if !slices.ContainsFunc(registered, func(n metadata.Node) bool { return int(n.ID) == id }) {
			findings = append(findings, Check{Area: "broker"}.Warn(
				fmt.Sprintf("broker %d takes no partitions or groups", id),
				"if the member "+address+" is in sync, read its /readyz: it may have another broker's korvet.broker.advertised-host"))
		}
	}
	return findings
}

// peersFailure reports that no member has told its status.
func peersFailure(err error) Finding {
	fix := "start the machines in korvet.peers, and open their peer ports to this one"
	if _, mismatch := errors.AsType[peers.MismatchError](err); mismatch {
		fix = mismatchFix
	} else if _, unreadable := errors.AsType[redisconn.SettingError](err); unreadable {
		fix = "correct korvet.peer-secret-file, or run this check as the broker's user"
	}
	return Check{Area: "member"}.Fail(err.Error(), fix)
}

// Members reports each machine of a replicated cluster, and the latest election.
func Members(p *durability.Peers) (findings []Finding) {
	for _, m := range p.Members {
		findings = append(findings, memberFinding(m))
	}
	findings = append(findings, unequalMemory(p.Members)...)
	if p.VersionWarning != "" {
		findings = append(findings, Check{Area: "member"}.Warn(p.VersionWarning, versionsFix))
	}
	return append(findings, Check{Area: "election"}.Pass(p.Election()))
}

func memberFinding(m durability.Member) Finding {
	c := Check{Area: "member", Subject: m.Address}
	message := string(m.Role)
	if m.LagBytes != nil {
		message += fmt.Sprintf(", %d bytes behind", *m.LagBytes)
	}
	if note := m.Note(); note != "" {
		message += ": " + note
	}
	switch {
	case m.Health == election.Incompatible:
		return c.Fail(message, versionsFix)
	case m.Mismatch:
		return c.Fail(message, mismatchFix)
	case m.InSync():
		return c.Pass(message)
	case m.Health == election.DiskFull:
		return c.Fail(message, pressure.DiskFix)
	case m.Health == election.DiskFailing:
		return c.Fail(message, "repair that disk, or replace the machine; see 'korvet docs guides/changing-machines'")
	case m.Health == election.Lagging:
		return c.Warn(message, "check the network, disk and load of that machine, and restart no other")
	case m.Role == peers.RoleUnreachable:
		return c.Warn(message, "start korvet on that machine, or replace it, and check that the others reach this port")
	case m.Role == peers.RoleCatchingUp:
		return c.Warn(message, "wait until it has copied the data; if that does not end, read its log and redis.log")
	}
	return c.Warn(message, "bring the other members back, or read its log if they run")
}

// unequalMemory warns if a member could not hold what another accepts as the primary.
func unequalMemory(members []durability.Member) []Finding {
	// Redis may not have been read yet on the others.
	inSync := slices.DeleteFunc(slices.Clone(members), func(m durability.Member) bool { return !m.InSync() })
	if len(inSync) == 0 {
		return nil
	}
	byLimit := func(a, b durability.Member) int { return cmp.Compare(a.MaxBytes, b.MaxBytes) }
	smallest, largest := slices.MinFunc(inSync, byLimit), slices.MaxFunc(inSync, byLimit)
	if float64(smallest.MaxBytes) >= float64(largest.MaxBytes)*(1-memoryTolerance) {
		return nil
	}
	var limits []string
	for _, m := range inSync {
		limit := "none"
		if m.MaxBytes > 0 {
			limit = humanize.IBytes(uint64(m.MaxBytes))
		}
		limits = append(limits, m.Address+" has "+limit)
	}
	return []Finding{Check{Area: "member"}.Warn(
		"maxmemory differs: "+strings.Join(limits, ", ")+"; a member copies all data of the primary, so a smaller one "+
			"may run out of memory, or be full when it is elected",
		"set korvet.redis.child-maxmemory on all machines to what the smallest can hold, and restart them one at a time")}
}
