package doctor

import (
	"cmp"
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/health/durability"
	"github.com/korvet-io/korvet/internal/metadata"
)

// maxLosses bounds the losses that get a finding each.
const maxLosses = 10

// Durability reports the replicas or members, the failures that they cover, and the losses that no operator has
// acknowledged.
func Durability(r *durability.Report) (findings []Finding) {
	fix := "bring the replicas back; if they were removed on purpose, run 'korvet redis recount-replicas'; " +
		"see 'korvet docs reference/redis-servers#replicas'"
	if r.Peers != nil {
		findings = Members(r.Peers)
		fix = membersFix
	} else {
		findings = replicaFindings(r.Primaries)
	}
	c := Check{Area: "durability"}
	switch {
	case r.Refusing():
		findings = append(findings, c.Fail(r.Survives, fix))
	case r.AtRisk():
		findings = append(findings, c.Warn(r.Survives, fix))
	default:
		findings = append(findings, c.Pass(r.Survives))
	}
	return append(findings, c.losses(r.Losses)...)
}

func replicaFindings(primaries []durability.Primary) (findings []Finding) {
	for _, p := range primaries {
		for _, replica := range p.Replicas {
			findings = append(findings, replicaFinding(p, replica))
		}
	}
	return findings
}

func replicaFinding(p durability.Primary, r durability.Replica) Finding {
	c := Check{Area: "replica", Subject: cmp.Or(r.Address, "hidden address")}
	message := fmt.Sprintf("replica of %s: %s, %d bytes behind, last report %d s ago", p.Address, r.State, r.LagBytes,
		r.LagSeconds)
	if r.State != durability.InSync {
		return c.Warn(message, "read its log, and check its link to the primary")
	}
	return c.Pass(message)
}

func (c Check) losses(losses []metadata.Loss) (findings []Finding) {
	const fix = "produce or change again what is missing, then run 'korvet cluster acknowledge-losses'"
	for i, loss := range losses {
		switch {
		case i == maxLosses:
			return append(findings, c.Fail(fmt.Sprintf("there are %d losses with %d records in all; "+
				"'korvet cluster info' lists them", len(losses), durability.LostRecords(losses)), fix))
		case durability.Serious(loss):
			findings = append(findings, c.Fail(durability.Describe(loss), fix))
		default:
			findings = append(findings, c.Warn(durability.Describe(loss), fix))
		}
	}
	return findings
}

func (d diagnosis) durability(ctx context.Context) []Finding {
	source, closeClients, err := direct.OpenDurability(d.Config)
	if err != nil {
		return nil // redisHealth reports it
	}
	defer closeClients()
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	report, err := source.Read(ctx)
	report.HideTopics(d.access.AllowsTopic)
	findings := Durability(report)
	if err != nil {
		findings = append(findings, Check{Area: "durability"}.Warn(err.Error(), RedisFix))
	}
	return findings
}
