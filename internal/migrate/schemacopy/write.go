package schemacopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/admin/schemas"
	"github.com/korvet-io/korvet/internal/schema"
)

// copySubject makes a subject and its settings equal to the source's.
func (c *Copier) copySubject(ctx context.Context, name string) error {
	lock, _ := c.locks.LoadOrStore(name, new(sync.Mutex))
	lock.(*sync.Mutex).Lock()
	defer lock.(*sync.Mutex).Unlock()
	isFirst := !c.to.hasHad(name) // a run that was killed may have left the import mode
	d, err := c.compare(ctx, name)
	if err != nil {
		return err
	}
	if d.changes() > 0 || isFirst {
		if err := c.write(ctx, name, d); err != nil {
			return err
		}
	}
	if len(d.from.live) > 0 {
		err = c.copyConfig(ctx, name)
	}
	return cmp.Or(d.conflict, err)
}

// write applies a difference, and adds to it what the target refuses.
func (c *Copier) write(ctx context.Context, name string, d *difference) error {
	for _, number := range d.replaced {
		if err := c.remove(ctx, name, number); err != nil {
			return err
		}
	}
	for _, v := range d.missing { // one that is refused does not hold up the later ones
		err := c.add(ctx, name, v, 0)
		if err != nil && !IsFinal(err) {
			return err
		}
		d.refuse(err)
	}
	if err := c.endImport(ctx, name); err != nil {
		return err
	}
	for _, number := range d.retired {
		d.refuse(c.retire(ctx, name, number))
	}
	return nil
}

// retire deletes a version softly, which leaves its id readable.
func (c *Copier) retire(ctx context.Context, name string, number int) error {
	err := c.To.DeleteSchema(ctx, name, number, sr.SoftDelete)
	switch {
	case err == nil, status(err) == http.StatusNotFound:
		return nil
	case schemas.ErrorCode(err) == sr.ErrReferenceExists.Code:
		return errStillReferenced
	}
	return fmt.Errorf("delete version %d at the target: %w", number, err)
}

// remove frees a version's number.
func (c *Copier) remove(ctx context.Context, name string, number int) error {
	_, err := schemas.Registry{Client: c.To}.Delete(ctx, name, schemas.Deletion{Versions: []int{number}, Permanent: true})
	if err != nil && status(err) != http.StatusNotFound {
		return fmt.Errorf("replace version %d at the target: %w", number, err)
	}
	c.Notice(fmt.Sprint(name, " ", number),
		fmt.Sprintf("replacing version %d of subject %s, which the source has registered anew", number, name))
	return nil
}

// add imports a version after those that it references.
func (c *Copier) add(ctx context.Context, name string, v *version, depth int) error {
	if depth > schema.MaxDepth {
		return obstaclef("the references of version %d form a cycle", v.Number)
	}
	for _, ref := range v.References {
		if err := c.addReferenced(ctx, ref, depth+1); err != nil {
			return fmt.Errorf("version %d references subject %s: %w", v.Number, ref.Subject, err)
		}
	}
	defer c.to.forget(name)
	var err error
	for range minAttempts { // a concurrent run may end the import mode in between
		err = c.To.SetMode(sr.WithParams(ctx, sr.Force), sr.ModeImport, name)[0].Err
		if err == nil {
			err = c.To.Do(ctx, http.MethodPost, schemas.SubjectPath(name)+"/versions", v, nil)
		}
		if schemas.ErrorCode(err) != sr.ErrOperationNotPermitted.Code {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("import version %d: %w", v.Number, err)
	}
	return nil
}

// addReferenced imports a referenced version, even of a subject that is not selected.
func (c *Copier) addReferenced(ctx context.Context, ref schema.Reference, depth int) error {
	name, want, err := c.referenced(ctx, ref)
	if err != nil {
		return err
	}
	have, err := c.to.version(ctx, name, want.Number)
	switch {
	case err == nil && have.ID == want.ID:
		return nil
	case err == nil && !c.from.hasHadVersion(name, have):
		return otherIDError(want, have)
	case err == nil:
		err = c.remove(ctx, name, want.Number)
	case status(err) == http.StatusNotFound:
		err = nil
	}
	if err != nil {
		return err
	}
	return errors.Join(c.add(ctx, name, want, depth), c.endImport(ctx, name))
}

func otherIDError(want, have *version) error {
	return obstaclef("version %d has the id %d at the source, but %d at the target", want.Number, want.ID, have.ID)
}

// referenced reads what a reference points to at the source, and the plain name of its subject.
func (c *Copier) referenced(ctx context.Context, ref schema.Reference) (string, *version, error) {
	context, name := splitContext(ref.Subject)
	if context != "" {
		return "", nil, obstaclef("korvet does not have the context %s", context)
	}
	v, err := c.from.version(ctx, name, int(ref.Version))
	return name, v, err
}

// endImport lets clients register in a subject again.
func (c *Copier) endImport(ctx context.Context, name string) error {
	mode := c.To.Mode(ctx, name)[0]
	if mode.Err == nil && mode.Mode == sr.ModeImport {
		mode = c.To.ResetMode(ctx, name)[0]
	}
	if mode.Err != nil && status(mode.Err) != http.StatusNotFound { // 404: it has no mode of its own
		return fmt.Errorf("end its import mode: %w", mode.Err)
	}
	return nil
}
