package schemacopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/schema"
)

// Survey is what a copy would do now.
type Survey struct {
	Subjects int      // that are copied
	Behind   int      // subjects whose versions or settings differ at the target
	NotMoved []string // what the source has and korvet will not get
	Problems []error  // why the copy would fail
}

// Survey reads every version of both registries, and changes nothing. topics are those of the move.
func (c *Copier) Survey(ctx context.Context, topics []string) (*Survey, error) {
	l, err := c.list(ctx, topics)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	findings := map[string]finding{}
	inspect := func(ctx context.Context, name string) error {
		found, err := c.inspect(ctx, name)
		mu.Lock()
		defer mu.Unlock()
		findings[name] = found
		return err
	}
	s := &Survey{Subjects: len(l.copied), NotMoved: l.notMoved, Problems: l.problems}
	if err := inspect(ctx, sr.GlobalSubject); err != nil {
		s.Problems = append(s.Problems, err)
	}
	problems, err := each(ctx, slices.Concat(l.copied, l.abandoned), inspect)
	if err != nil {
		return nil, err
	}
	s.Problems = append(s.Problems, problems...)
	for _, name := range slices.Sorted(maps.Keys(findings)) {
		if findings[name].differs {
			s.Behind++
		}
		if line := findings[name].unsupported; line != "" {
			s.NotMoved = append(s.NotMoved, line)
		}
	}
	return s, nil
}

// finding is what a survey has found in a subject, or in the global settings.
type finding struct {
	differs     bool
	unsupported string
}

// inspect returns the error that a copy would meet.
func (c *Copier) inspect(ctx context.Context, name string) (found finding, _ error) {
	hasSettings := true
	if name != sr.GlobalSubject {
		d, err := c.compare(ctx, name)
		if err != nil {
			return found, err
		}
		found.differs = d.changes() > 0
		hasSettings = len(d.from.live) > 0
		for _, v := range d.missing {
			d.refuse(c.checkVersion(ctx, name, v))
		}
		if d.conflict != nil {
			return found, d.conflict
		}
	}
	if hasSettings {
		change, err := c.compareConfig(ctx, name)
		if err != nil {
			return found, err
		}
		found.unsupported = change.unsupported
		found.differs = found.differs || change.reset || change.update != nil
	}
	if !found.differs {
		return found, nil
	}
	return found, c.checkMode(ctx, name)
}

// checkVersion returns why the target would refuse a version. It is compiled here, since the target may not have its
// references yet.
func (c *Copier) checkVersion(ctx context.Context, name string, v *version) error {
	def, err := v.definition()
	if err != nil {
		return obstaclef("korvet cannot read version %d: %w", v.Number, err)
	}
	compiled, err := schema.Compile(ctx, def, c.resolve)
	if err != nil && !errors.Is(err, schema.ErrInvalid) {
		return fmt.Errorf("version %d: %w", v.Number, err)
	}
	if err == nil {
		err = compiled.Flaw(true)
	}
	if err != nil {
		return obstaclef("korvet cannot read version %d: %w", v.Number, err)
	}
	return c.checkImport(ctx, name, v)
}

func (v *version) definition() (schema.Definition, error) {
	format, err := schema.ParseFormat(string(v.Format))
	return schema.Definition{Format: format, Text: v.Text, References: v.References}, err
}

// resolve reads a reference at the source, and checks that the target can have the same.
func (c *Copier) resolve(ctx context.Context, ref schema.Reference) (schema.Definition, error) {
	name, want, err := c.referenced(ctx, ref)
	if err != nil {
		return schema.Definition{}, err
	}
	have, err := c.to.version(ctx, name, want.Number)
	switch {
	case err == nil && have.ID != want.ID:
		err = otherIDError(want, have)
	case status(err) == http.StatusNotFound:
		err = c.checkImport(ctx, name, want)
	}
	if err != nil {
		return schema.Definition{}, err
	}
	return want.definition()
}

// checkMode refuses a target that is read-only.
func (c *Copier) checkMode(ctx context.Context, name string) error {
	mode := c.To.Mode(sr.WithParams(ctx, sr.DefaultToGlobal), name)[0]
	switch {
	case status(mode.Err) == http.StatusNotFound:
	case mode.Err != nil:
		return fmt.Errorf("read the mode of %s at the target: %w", owner(name), mode.Err)
	case strings.HasPrefix(mode.Mode.String(), "READONLY"):
		return obstaclef("the target is read-only for %s; set the mode READWRITE", owner(name))
	}
	return nil
}
