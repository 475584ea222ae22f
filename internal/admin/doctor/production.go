package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redischeck"
)

const productionArea = "production"

// checklist judges an installation by docs/guides/production.md.
//
// A point is an error if ignoring it loses data or lets strangers in, and a warning if it may be a deliberate choice. A
// point that cannot be checked is an error too, so that a script never takes an unreachable cluster for a good one.
type checklist struct {
	diagnosis
	client  rueidis.Client
	brokers metadata.Brokers
	topics  []*metadata.Topic // those that the caller may see, without the internal ones
	servers []direct.RedisReport
}

// point is one item of the checklist. judge returns at least one finding.
type point struct {
	title string
	judge func(*checklist, context.Context, Check) []Finding
}

// points are in the order of the checklist.
var points = []point{
	{"Survive the loss of a machine", (*checklist).replication},
	{"Choose the disk", (*checklist).dataDisk},
	{"Add an object store", (*checklist).objectStore},
	{"Include users in the recovery file", (*checklist).recoveryKey},
	{"Set each topic's retention", (*checklist).retention},
	{"Produce with acks=all and idempotence", (*checklist).producers},
	{"Limit memory", (*checklist).memoryLimit},
	{"Use the batch layout", (*checklist).layout},
	{"Create topics deliberately", (*checklist).autoCreation},
	{"Give each broker its own id and address", (*checklist).addresses},
	{"Turn on TLS, logins and ACLs", (*checklist).security},
	{"Restrict access to Redis and the store", (*checklist).storageAccess},
	{"Monitor every broker", (*checklist).monitoring},
	{"Back up every night", (*checklist).nightlyBackups},
	{"Rehearse", (*checklist).rehearsal},
}

// production runs after the other checks, which have explained a Redis that cannot be read.
func (d diagnosis) production(ctx context.Context) []Finding {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()

	list, err := d.readChecklist(ctx)
	if err != nil {
		return []Finding{Check{Area: productionArea}.Fail("the checklist needs a running installation: "+d.detail(err.Error()),
			"resolve the other findings first")}
	}
	defer list.client.Close()

	var steps []Step
	for i, p := range points {
		check := Check{Area: productionArea, Subject: fmt.Sprintf("%d. %s", i+1, p.title)}
		steps = append(steps, func(ctx context.Context) []Finding { return p.judge(list, ctx, check) })
	}
	return Run(ctx, steps...)
}

// RequireChecklist adds an error if the checklist is missing from the findings, as after a broker's refusal.
func RequireChecklist(findings []Finding) []Finding {
	if slices.ContainsFunc(findings, func(f Finding) bool { return f.Area == productionArea }) {
		return findings
	}
	return append(findings, Check{Area: productionArea}.Fail("the checklist was not checked", "resolve the other findings first"))
}

func (d diagnosis) readChecklist(ctx context.Context) (_ *checklist, err error) {
	l := &checklist{diagnosis: d}
	l.servers, err = direct.CheckRedis(ctx, d.Config)
	if err != nil {
		return nil, err
	}
	l.client, err = backend.Client(d.Redis)
	if err != nil {
		return nil, err
	}

	var topicsErr error
	l.brokers, err = metadata.ReadBrokers(ctx, l.client, d.Namespace, d.Broker.StaleAfter)
	l.topics, topicsErr = d.visibleTopics(ctx, l.client)
	if err := cmp.Or(err, topicsErr); err != nil {
		l.client.Close()
		return nil, err
	}

	slices.SortFunc(l.brokers.Live, func(a, b metadata.Node) int { return cmp.Compare(a.ID, b.ID) })
	l.topics = slices.DeleteFunc(l.topics, (*metadata.Topic).Internal)
	return l, nil
}

// runsRedis reports whether korvet starts Redis itself.
func (l *checklist) runsRedis() bool {
	return l.Redis.Peers.Enabled() || l.Redis.Child || l.Redis.Managed != nil
}

// redisFailures turns the warnings of one of korvet redis check's checks into errors.
func (l *checklist) redisFailures(c Check, name string) (findings []Finding) {
	for _, server := range l.servers {
		for _, f := range server.Findings {
			if f.Check == name && f.Level != redischeck.OK {
				findings = append(findings, c.Fail("Redis at "+server.Address+": "+f.Seen, cmp.Or(f.Remedy(), "see 'korvet docs guides/own-redis'")))
			}
		}
	}
	return findings
}

// topicsWhere returns the names of the topics that match, in order.
func (l *checklist) topicsWhere(match func(*metadata.Topic) bool) (names []string) {
	for _, t := range l.topics {
		if match(t) {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names
}

// eachBroker collects the findings about the running brokers' safeguards.
func (l *checklist) eachBroker(c Check, judge func(broker string, s metadata.Safeguards) []Finding) (findings []Finding) {
	if len(l.brokers.Live) == 0 {
		return []Finding{c.Fail("cannot be checked, because no broker is running", "start the brokers")}
	}

	var older []string
	for _, n := range l.brokers.Live {
		broker := fmt.Sprintf("broker %d", n.ID)
		s, reported := l.brokers.Safeguards[n.ID]
		if !reported {
			older = append(older, broker)
			continue
		}
		findings = append(findings, judge(broker, s)...)
	}

	if len(older) > 0 {
		findings = append(findings, c.Fail("cannot be checked for "+strings.Join(older, ", "), "update to korvet 0.8.0 or later"))
	}
	return findings
}

// orPass returns the findings, or one that says what is in order.
func (c Check) orPass(findings []Finding, message string) []Finding {
	if len(findings) == 0 {
		return []Finding{c.Pass(message)}
	}
	return findings
}
