// Package schemacopy keeps korvet's schema registry equal to another one. Schemas keep their ids and versions, because
// records name them by id. Softly deleted versions are imported and then deleted, since old records may still use them.
//
// It stores nothing: each pass compares both registries. See docs/adr/mirror-topics.md.
package schemacopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/sr"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/schema"
)

// Options describe a copy.
type Options struct {
	From, To *sr.Client
	Selects  func(subject string) bool
	Notice   func(about, text string) // gets events and warnings, possibly repeated and concurrently
}

// Copier is safe for concurrent use, and several may work on the same registries.
type Copier struct {
	Options
	from, to *registry
	locks    sync.Map // a *sync.Mutex for each subject, held while it is copied
}

// New returns a copier. It sends no request.
func New(o Options) *Copier {
	return &Copier{Options: o, from: newRegistry("source", o.From), to: newRegistry("target", o.To)}
}

// subjectsAtOnce bounds the subjects that are read concurrently.
const subjectsAtOnce = 8

// listing holds the subjects that a pass covers.
type listing struct {
	copied    []string // the selected subjects of the source
	abandoned []string // those that only the target has, and that are or may be copies
	notMoved  []string
	problems  []error
}

var errNeededContext = obstaclef("it belongs to a moved topic, but korvet has no contexts, and would take the ids in " +
	"its records for those of other schemas; keep that topic's clients on the source's registry, and its table " +
	"without the format schema")

// list selects the subjects. topics are those of the move.
func (c *Copier) list(ctx context.Context, topics []string) (l listing, _ error) {
	from, err := c.from.subjects(ctx)
	if err != nil {
		return l, err
	}
	to, err := c.to.subjects(ctx)
	if err != nil {
		return l, err
	}
	ofTopics := map[string]bool{}
	for _, topic := range topics {
		ofTopics[schema.Key.Subject(topic)] = true
		ofTopics[schema.Value.Subject(topic)] = true
	}
	left := map[string][]string{} // by reason
	for _, name := range slices.Sorted(maps.Keys(from)) {
		context, bare := splitContext(name)
		switch {
		case !c.Selects(name):
			left["are not in --subjects"] = append(left["are not in --subjects"], name)
		case context == "":
			l.copied = append(l.copied, name)
		case ofTopics[bare] && !from[bare]:
			l.problems = append(l.problems, subjectError(name, errNeededContext))
		default:
			reason := "are in the context " + context + ", which korvet does not have"
			left[reason] = append(left[reason], name)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(left)) {
		l.notMoved = append(l.notMoved, fmt.Sprintf("the subjects that %s: %s", reason, some(left[reason])))
	}
	for _, name := range slices.Sorted(maps.Keys(to)) {
		if !from[name] && c.Selects(name) && (ofTopics[name] || c.from.hasHad(name)) {
			l.abandoned = append(l.abandoned, name)
		}
	}
	return l, nil
}

// splitContext splits a name such as :.staging:orders-value. The default context is "".
func splitContext(name string) (context, subject string) {
	qualified, isQualified := strings.CutPrefix(name, ":.")
	if !isQualified {
		return "", name
	}
	context, subject, _ = strings.Cut(qualified, ":")
	if context == "" {
		return "", subject
	}
	return "." + context, subject
}

// some lists the first few names.
func some(names []string) string {
	const shown = 5
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}

// minAttempts is how often a subject is tried in one pass. The source may change it while it is read.
const minAttempts = 3

// each calls f for all subjects. It repeats those that fail while others succeed, because a version can be deleted only
// after those that reference it. The error is one that would fail every subject.
func each(ctx context.Context, names []string, f func(context.Context, string) error) (problems []error, _ error) {
	for attempt := 1; len(names) > 0; attempt++ {
		results := make([]error, len(names))
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(subjectsAtOnce)
		for i, name := range names {
			group.Go(func() error {
				results[i] = f(ctx, name)
				if isOutage(results[i]) {
					return results[i]
				}
				return nil
			})
		}
		if err := group.Wait(); err != nil {
			return nil, err
		}
		var failed []string
		problems = nil
		for i, err := range results {
			if err != nil {
				failed = append(failed, names[i])
			}
			if err != nil && !errors.Is(err, errStillReferenced) {
				problems = append(problems, subjectError(names[i], err))
			}
		}
		if attempt >= minAttempts && len(failed) == len(names) {
			break
		}
		names = failed
	}
	return problems, nil
}

// Copy makes one pass. A subject that cannot be copied does not stop the others.
func (c *Copier) Copy(ctx context.Context, topics []string) error {
	l, err := c.list(ctx, topics)
	if err != nil {
		return err
	}
	for _, line := range l.notMoved {
		c.Notice(line, "leaving out "+line)
	}
	globalErr := c.copyConfig(ctx, sr.GlobalSubject)
	problems, err := each(ctx, slices.Concat(l.copied, l.abandoned), c.copySubject)
	return errors.Join(slices.Concat([]error{err, globalErr}, l.problems, problems)...)
}
