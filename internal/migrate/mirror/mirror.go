// Package mirror moves topics to korvet with their offsets. It copies them into mirror topics, which a cutover turns
// into ordinary ones. It never writes to the source.
//
// A move keeps no state of its own. The target's settings name the source, its log ends are the positions, and every
// append states where the log must end. So any number of runs may be killed, repeated or run at once. See
// docs/adr/mirror-topics.md.
package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
)

// Options describe a move.
type Options struct {
	From, To *migrate.Cluster
	Topics   Patterns
	Configs  map[string]*string // settings in which the targets do not follow their sources
	// SkipExpired continues at the source's log start if records expired before they were copied.
	SkipExpired              bool
	ACLs, Quotas             bool
	FromRegistry, ToRegistry *sr.Client // both or neither
	Subjects                 Patterns   // all, unless one includes some
	Skips                    []Skip

	Refresh     time.Duration  // between two searches for new topics and changed settings; default 5 s
	ReportEvery time.Duration  // minimum time between calls of OnProgress
	OnProgress  func(Progress) // may be nil
	OnNotice    func(string)   // gets each event and warning once; may be nil
}

// Patterns select topics or subjects by name or glob. A pattern that begins with ! excludes.
type Patterns []string

// CheckGlobs returns an error if a pattern is malformed.
func (ps Patterns) CheckGlobs() error {
	for _, p := range ps {
		if _, err := path.Match(p, ""); err != nil || strings.TrimPrefix(p, "!") == "" {
			return fmt.Errorf("%q is neither a name nor a glob such as 'shop.*'", p)
		}
	}
	return nil
}

// Check is CheckGlobs for topics, of which some must be included.
func (ps Patterns) Check() error {
	if err := ps.CheckGlobs(); err != nil {
		return err
	}
	for _, p := range ps {
		if strings.HasPrefix(p, "__") {
			return fmt.Errorf("%q names internal topics, which are never moved", p)
		}
	}
	if !ps.includeAny() {
		return errors.New("no topic is included: name some, or '*'")
	}
	return nil
}

func (ps Patterns) includeAny() bool {
	return slices.ContainsFunc(ps, func(p string) bool { return p[0] != '!' })
}

func (ps Patterns) match(topic string) bool {
	return ps.matchName(topic) && !strings.HasPrefix(topic, "__")
}

func (ps Patterns) matchName(name string) (included bool) {
	for _, p := range ps {
		glob, excludes := strings.CutPrefix(p, "!")
		if matches, _ := path.Match(glob, name); matches && excludes {
			return false
		} else if matches {
			included = true
		}
	}
	return included
}

// side selects one of the two clusters.
type side int

const (
	source side = iota
	target
)

func (s side) String() string { return [...]string{"source", "target"}[s] }

// Move is a move that this process performs or inspects. It is not safe for concurrent use.
type Move struct {
	o        Options
	clusters clusters
	notices  *notices
	writable bool // topics may be created and changed

	sourceCluster string  // its id
	betweenCopies bool    // see requireCopy
	targetBrokers []int32 // as of the last refresh
	topics        map[string]*topic
	created       []string  // the mirrors that this run has created, and has not found deleted
	refreshedAt   time.Time // zero if a refresh is due
	waiting       error     // the latest failure that is being retried

	records, bytes atomic.Int64 // copied by this run
	reporter       migrate.Reporter[Progress]
	followers      *followers
	schemas        *schemaFollower // nil without registries
}

// Open reads the selected topics of both clusters. It changes nothing.
func Open(ctx context.Context, o Options) (*Move, error) {
	o.Refresh = cmp.Or(o.Refresh, 5*time.Second)
	m := &Move{o: o, clusters: clusters{o.From, o.To}, notices: newNotices(o.OnNotice), topics: map[string]*topic{}}
	if o.FromRegistry != nil {
		m.schemas = newSchemaFollower(o, m.notices)
	}
	m.followers = newFollowers(m)
	m.reporter = migrate.Reporter[Progress]{Measure: m.Progress, OnProgress: o.OnProgress, Every: o.ReportEvery}

	if err := migrate.RetryStep(ctx, func() error { return m.refresh(ctx) }); err != nil {
		return nil, err
	}
	for _, p := range o.Topics {
		if !strings.ContainsAny(p, `!*?[\`) && o.Topics.match(p) && m.topics[p] == nil {
			return nil, fmt.Errorf("topic %s does not exist at %s", p, o.From.Name)
		}
	}
	if len(m.topics) == 0 {
		return nil, fmt.Errorf("no topic at %s matches %s", o.From.Name, strings.Join(o.Topics, ","))
	}
	for _, s := range o.Skips {
		if t := m.topics[s.Topic]; t == nil || int(s.Partition) >= len(t.parts) {
			return nil, fmt.Errorf("--skip-records %s names no partition of the move", s)
		}
	}
	return m, nil
}

// sorted returns the topics in any of the given states, or all, by name.
func (m *Move) sorted(states ...State) (list []*topic) {
	for _, name := range slices.Sorted(maps.Keys(m.topics)) {
		if t := m.topics[name]; len(states) == 0 || slices.Contains(states, t.state()) {
			list = append(list, t)
		}
	}
	return list
}

// partitions returns the partitions that are being copied.
func (m *Move) partitions() (list []*partition) {
	for _, t := range m.sorted(Mirroring) {
		list = append(list, t.onTarget()...)
	}
	return list
}

// stoppedError names the stopped topics and the reasons. It is nil if there are none.
func (m *Move) stoppedError() error {
	var problems []error
	for _, t := range m.sorted(Stopped) {
		problems = append(problems, fmt.Errorf("topic %s is stopped: %w", t.name, t.problem()))
	}
	return errors.Join(problems...)
}

// notices reports events and warnings. It is safe for concurrent use.
type notices struct {
	report func(string) // may be nil
	mu     sync.Mutex
	last   map[string]string // by subject
}

func newNotices(report func(string)) *notices {
	return &notices{report: report, last: map[string]string{}}
}

// add reports something about a subject, unless it repeats the last notice about it.
func (n *notices) add(subject, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.last[subject] != text && n.report != nil {
		n.report(text)
	}
	n.last[subject] = text
}

func permanentf(format string, args ...any) error {
	return kafkaadmin.Permanent(fmt.Errorf(format, args...))
}
