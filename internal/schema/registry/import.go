package registry

import (
	"context"
	"errors"
	"strings"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// maxImportedID leaves ids for later registrations, which get higher ones.
const maxImportedID = 2_000_000_000

// planImport plans a registration with the caller's id.
func (p *registration) planImport(ctx context.Context, v *View, e *edit) error {
	if p.ID > maxImportedID {
		return Errorf(NotPermitted, "The highest id that can be imported is %d.", maxImportedID)
	}
	version, isTwin, err := p.importedTwin(ctx, v)
	if err != nil {
		return err
	}
	if isTwin {
		twin, err := p.importEntry(ctx, v, e, p.twinOf(v, version, p.ID))
		p.result = Registered{version, twin}
		return err
	}
	number, err := p.number(v)
	if err != nil {
		return err
	}
	contract := p.Contract.Normalize()
	entry, err := p.importEntry(ctx, v, e, schemastore.Entry{
		ID: p.ID, Fingerprint: withContract(p.fingerprint, contract), Contract: contract,
	})
	if err != nil {
		return err
	}
	p.addVersion(e, number, entry)
	return nil
}

// importEntry adds or revives an entry. An id keeps its meaning even after a permanent delete.
func (p *registration) importEntry(
	ctx context.Context, v *View, e *edit, wanted schemastore.Entry,
) (*schemastore.Entry, error) {
	taken := Errorf(NotPermitted, "The id %d belongs to another schema, and ids are never reused.", p.ID)
	known := v.state.Entry(schema.ID{Number: p.ID})
	if known == nil {
		entry, err := p.addEntry(v, e, wanted)
		if err == nil {
			err = v.registry.store.ReserveID(ctx, entry)
		}
		if errors.Is(err, schemastore.ErrIDTaken) {
			err = taken
		}
		return entry, err
	}
	form, err := v.formOf(ctx, known)
	if err != nil {
		return nil, err
	}
	fingerprint, _, _ := strings.Cut(known.Fingerprint, numberingSeparator)
	if fingerprint != wanted.Fingerprint || form.Numbering != p.form.Numbering {
		return nil, taken
	}
	revived := *known
	revived.Purged = false
	e.PutEntry(revived)
	return &revived, nil
}
