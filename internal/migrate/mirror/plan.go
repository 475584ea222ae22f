package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/migrate"
)

// Plan is what a move would do.
type Plan struct {
	Topics []TopicPlan `json:"topics"`
	Groups []Group     `json:"groups"`
	// RedisBytes estimates the memory of the topics that are not tiered. The others leave Redis when it is needed.
	RedisBytes int64    `json:"redis_bytes"`
	Copies     []string `json:"copies"`    // what moves besides topics and commits
	NotMoved   []string `json:"not_moved"` // what the operator must move, or do without
	migrate.Findings

	subjectsBehind int
}

// TopicPlan is what a move would do with one topic.
type TopicPlan struct {
	Topic      string            `json:"topic"`
	State      State             `json:"state"`
	Partitions int               `json:"partitions"`
	Offsets    int64             `json:"offsets"`
	Bytes      int64             `json:"bytes"` // of one replica at the source, or -1 if it does not tell
	Layout     string            `json:"layout"`
	Tiered     bool              `json:"tiered"`
	RedisBytes int64             `json:"redis_bytes"` // estimated, with all records in Redis
	Configs    map[string]string `json:"configs"`     // that it gets at its creation, or at the next run
}

// Plan reports what the move would do, and changes nothing. It reads every schema, but only a sample of each
// topic.
func (m *Move) Plan(ctx context.Context) (*Plan, error) {
	p := &Plan{Topics: []TopicPlan{}, Copies: []string{}, NotMoved: []string{}, Findings: migrate.NewFindings()}
	if err := m.survey(ctx); err != nil {
		return nil, err
	}
	m.tryNext(ctx, slices.DeleteFunc(m.partitions(), func(p *partition) bool { return p.behind() == 0 }))
	var err error
	p.Groups, err = m.groups(ctx)
	if err != nil {
		return nil, err
	}
	if err := p.addChecks(ctx, m); err != nil {
		return nil, err
	}
	if err := p.addSizes(ctx, m); err != nil {
		return nil, err
	}
	if err := p.addOddRecords(ctx, m); err != nil {
		return nil, err
	}
	p.NotMoved = append(p.NotMoved, m.HistoryLeft(ctx)...)
	p.addGroups(ctx, m)
	p.addUsers(ctx, m)
	return p, ctx.Err()
}

// addChecks adds all that can have a problem. The status shares it, so that both foresee what the cutover would meet.
func (p *Plan) addChecks(ctx context.Context, m *Move) error {
	for topics := range slices.Chunk(m.sorted(), migrate.TopicsPerRequest) {
		if err := migrate.RetryStep(ctx, func() error { return p.addTopics(ctx, m, topics) }); err != nil {
			return err
		}
	}
	var denied []string
	err := migrate.RetryStep(ctx, func() (err error) {
		denied, err = m.missingRights(ctx, p.Groups)
		return err
	})
	if err != nil {
		return err
	}
	p.Problems = append(p.Problems, denied...)
	p.addACLs(ctx, m)
	p.addQuotas(ctx, m)
	p.addSchemas(ctx, m)
	return nil
}

func add(list *[]string, format string, args ...any) {
	*list = append(*list, fmt.Sprintf(format, args...))
}

// addTopics has the target validate the new topics, and compares the settings of the existing ones.
func (p *Plan) addTopics(ctx context.Context, m *Move, topics []*topic) error {
	only := func(s State) []*topic {
		return slices.DeleteFunc(slices.Clone(topics), func(t *topic) bool { return t.state() != s })
	}
	creations, err := m.planCreations(ctx, only(NotStarted))
	if err == nil {
		err = m.clusters.create(ctx, creations, migrate.ValidateOnly)
	}
	from, fromErr := m.clusters.readSettings(ctx, source, names(only(Mirroring)))
	to, toErr := m.clusters.readSettings(ctx, target, names(only(Mirroring)))
	if err = errors.Join(err, fromErr, toErr); err != nil {
		return err
	}
	for _, t := range topics {
		c := &creation{topic: t, err: t.problem()}
		if i := slices.IndexFunc(creations, func(c *creation) bool { return c.topic == t }); i >= 0 {
			c = creations[i]
		} else if t.state() == Mirroring {
			c.configs, c.left = differences(from[t.name], to[t.name], t.overrides)
			c.values = to[t.name].Values
			c.from = from[t.name]
			maps.Copy(c.configs, m.chosen(t))
			c.err = cmp.Or(from[t.name].Err, m.clusters.checkMirror(ctx, t, c.configs))
		}
		p.addTopic(c)

		planned := map[string]string{}
		for _, values := range []map[string]string{c.values, c.configs, m.overriding(t)} {
			maps.Copy(planned, values)
		}
		p.Notes = append(p.Notes, retentionNotes(t.name, c.from, migrate.Settings{Values: planned})...)
	}
	return nil
}

// checkMirror returns why a mirror cannot get its changed settings, or would fail its verification.
func (cs clusters) checkMirror(ctx context.Context, t *topic, changes map[string]string) error {
	for _, p := range t.onTarget() {
		if deleted, description := p.deletedAtTarget(); deleted > 0 {
			return fmt.Errorf("partition %d: %s; %s", p.index, description, startAgain)
		}
	}
	if len(changes) == 0 {
		return nil
	}
	if err := alter(ctx, cs[target].Admin.ValidateAlterTopicConfigs, t.name, changes); err != nil {
		return fmt.Errorf("%w; override the setting with --config", err)
	}
	return nil
}

func (p *Plan) addTopic(c *creation) {
	one := TopicPlan{
		Topic: c.name, State: c.state(), Partitions: len(c.parts), Bytes: -1, Configs: map[string]string{},
		Layout: c.values["storage.layout"], Tiered: c.values["remote.storage.enable"] == "true",
	}
	for name, value := range c.configs {
		if !strings.HasPrefix(name, "mirror.") {
			one.Configs[name] = value
		}
	}
	p.Topics = append(p.Topics, one)
	if c.err != nil {
		p.Problemf("topic %s: %v", c.name, c.err)
	} else if len(c.left) > 0 {
		add(&p.NotMoved, "settings of topic %s: %s", c.name, strings.Join(c.left, ", "))
	}
	if c.values["log.append.timestamp.header"] == "true" && topicconfig.Mirror(c.values) {
		p.Problemf("topic %s: log.append.timestamp.header=true would make its records differ from the source's",
			c.name)
	}
}

func (p *Plan) addGroups(ctx context.Context, m *Move) {
	if active := activeAtSource(p.Groups); len(active) > 0 {
		p.Notef("the groups %s have members at the source: stop them for the cutover, or pass "+
			"--skip-active-groups", strings.Join(active, ", "))
	}
	listed, _ := m.o.From.Admin.ListGroups(ctx) // it has just succeeded
	for _, g := range listed.Sorted() {
		if g.GroupType == "share" {
			add(&p.NotMoved, "the positions of share group %s", g.Group)
		}
	}
	for _, g := range p.Groups {
		if g.streams {
			p.addStreamsGroup(ctx, m, g.Name)
		}
	}
	add(&p.NotMoved, "producer ids and open transactions: producers must stop for the cutover, and start anew")
}

func (p *Plan) addUsers(ctx context.Context, m *Move) {
	users, err := m.o.From.Admin.DescribeUserSCRAMs(ctx)
	if err != nil {
		add(&p.NotMoved, "passwords: create the users with `korvet users create --acls keep`")
	} else if len(users) > 0 {
		add(&p.NotMoved, "the passwords of %s: create these users with `korvet users create --acls keep`",
			strings.Join(slices.Sorted(maps.Keys(users)), ", "))
	}
}

func (p *Plan) addACLs(ctx context.Context, m *Move) {
	acls, err := m.clusters.readACLs(ctx, source)
	if err == nil && m.o.ACLs && len(acls) > 0 {
		_, err = m.clusters.readACLs(ctx, target)
		p.addInvalidACLs(acls)
	}
	p.addOption(m.o.ACLs, "--acls", kafkaadmin.Count(len(acls), "ACL"), len(acls), err)
}

func (p *Plan) addInvalidACLs(acls map[binding]bool) {
	var problems []string
	for b := range acls {
		if err := b.validate(); err != nil {
			add(&problems, "the ACL %s: %v; remove it at the source, or leave out --acls", b, err)
		}
	}
	slices.Sort(problems)
	p.Problems = append(p.Problems, problems...)
}

func (p *Plan) addQuotas(ctx context.Context, m *Move) {
	quotas, err := m.clusters.readQuotas(ctx, source)
	for _, name := range slices.Sorted(maps.Keys(quotas)) {
		if !m.o.Quotas || err != nil {
			break
		}
		if err = m.clusters.alterQuota(ctx, quotas[name], false, true); errors.Is(err, kerr.InvalidRequest) {
			add(&p.NotMoved, "the quota %s: %v", name, err)
			delete(quotas, name)
			err = nil
		}
	}
	p.addOption(m.o.Quotas, "--quotas", kafkaadmin.Count(len(quotas), "quota"), len(quotas), err)
}

func (p *Plan) addSchemas(ctx context.Context, m *Move) {
	if m.o.FromRegistry == nil {
		add(&p.NotMoved, "schemas, without --from-schema-registry")
		return
	}
	survey, err := m.schemas.Survey(ctx, names(m.sorted(NotStarted, Mirroring, Stopped)))
	if err != nil {
		p.Problemf("%v", err)
		return
	}
	add(&p.Copies, "the schemas of %s", kafkaadmin.Count(survey.Subjects, "subject"))
	p.NotMoved = append(p.NotMoved, survey.NotMoved...)
	for _, problem := range survey.Problems {
		p.Problemf("%v", problem)
	}
	p.subjectsBehind = survey.Behind
}

// addOption lists state that moves only with a flag.
func (p *Plan) addOption(wanted bool, flag, what string, count int, err error) {
	switch {
	case wanted && err != nil:
		p.Problemf("%v", err)
	case wanted:
		add(&p.Copies, "%s", what)
	case count > 0:
		add(&p.NotMoved, "%s, without %s", what, flag)
	}
}
