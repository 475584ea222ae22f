package schemacopy

import (
	"context"
	"fmt"
	"net/http"

	"github.com/korvet-io/korvet/internal/admin/schemas"
)

// difference is what the target needs so that a subject equals the source's.
type difference struct {
	from, to subject
	replaced []int      // numbers that the source has given to other schemas
	missing  []*version // of the source
	retired  []int      // to delete softly
	conflict error      // the first reason why the subjects cannot become equal
}

func (d *difference) changes() int { return len(d.replaced) + len(d.missing) + len(d.retired) }

func (d *difference) refuse(err error) {
	if d.conflict == nil {
		d.conflict = err
	}
}

// compare reads a subject on both sides. The target is read first, so that it is never the newer one.
func (c *Copier) compare(ctx context.Context, name string) (*difference, error) {
	to, err := c.to.subject(ctx, name)
	if err != nil {
		return nil, err
	}
	from, err := c.from.subject(ctx, name)
	if err != nil {
		return nil, err
	}
	d := &difference{from: from, to: to}
	for _, number := range from.numbers() {
		if err := c.compareVersion(ctx, name, number, d); err != nil {
			return nil, err
		}
	}
	for _, number := range to.live {
		switch extra := to.versions[number]; {
		case extra == nil, from.versions[number] != nil:
		case c.isCopy(name, extra, from):
			d.retired = append(d.retired, number)
		default:
			d.refuse(obstaclef("the target has a version %d that the source has deleted or never had; remove it with "+
				"`korvet schemas delete %s --version %[1]d`", number, name))
		}
	}
	return d, nil
}

func (c *Copier) compareVersion(ctx context.Context, name string, number int, d *difference) error {
	want, have := d.from.versions[number], d.to.versions[number]
	isThere := have != nil && have.ID == want.ID
	if have != nil && !isThere {
		if !c.isCopy(name, have, d.from) {
			d.refuse(obstaclef("version %d has the id %d at the source, but %d at the target; if the source has "+
				"registered it anew, remove the target's with `korvet schemas delete %s --version %[1]d --permanent`",
				number, want.ID, have.ID, name))
			return nil
		}
		d.replaced = append(d.replaced, number)
	}
	if isThere && have.sameAs.Load() != want {
		err := c.checkImport(ctx, name, want)
		if IsFinal(err) {
			d.refuse(err)
			return nil
		}
		if err != nil {
			return err
		}
		have.sameAs.Store(want)
	}
	wantLive := d.from.isLive(number)
	haveLive := isThere && d.to.isLive(number)
	revived := wantLive && !haveLive
	if !isThere || revived {
		d.missing = append(d.missing, want)
	}
	if !wantLive && (!isThere || haveLive) {
		d.retired = append(d.retired, number)
	}
	return nil
}

// isCopy reports whether a version of the target came from the source. Any other may be in use by the target's own
// clients. Confluent's registry gives a deleted schema that is registered again a new version under its old id.
func (c *Copier) isCopy(name string, have *version, from subject) bool {
	for _, v := range from.versions {
		if v.ID == have.ID {
			return true
		}
	}
	return c.from.hasHadVersion(name, have)
}

// checkImport asks the target whether the caller may import a version, and whether its id is free or means the same
// schema there. A registry that is not korvet's cannot tell.
func (c *Copier) checkImport(ctx context.Context, name string, v *version) error {
	err := c.To.Do(ctx, http.MethodPost, "/compatibility"+schemas.SubjectPath(name)+"/import", v, nil)
	if err != nil && status(err) != http.StatusNotFound {
		return fmt.Errorf("the target cannot take version %d: %w", v.Number, err)
	}
	return nil
}
