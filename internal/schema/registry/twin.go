package registry

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// Two spellings of a Protobuf schema can give its nested messages different indexes. They share their versions, but a
// record's id must tell how its writer counted. So the later spelling gets an id of its own, the twin of the version's.

// maxTwins bounds the ids that look-ups can add for one schema.
const maxTwins = 8

func twinFingerprint(of int32, numbering string) string {
	return fmt.Sprintf("twin %d %s", of, numbering)
}

// entryFor returns the entry with which a candidate's sender must write a version's records, or nil if that is a twin
// that does not exist yet.
func (v *View) entryFor(ctx context.Context, version schemastore.Version, c *candidate) (*schemastore.Entry, error) {
	own := v.EntryOf(version)
	form, err := v.formOf(ctx, own)
	if err != nil || form.Numbering == c.form.Numbering {
		return own, err
	}
	if twin := v.state.WithFingerprint(twinFingerprint(own.ID, c.form.Numbering)); twin != nil {
		return twin, nil
	}
	// During an import, a new id could be one that is still to come.
	importing := v.effectiveMode(version.Subject) == modeImport || v.effectiveMode(schemastore.Global) == modeImport
	if importing {
		return own, nil
	}
	return nil, nil
}

// planTwin plans the registration of a schema that a version has already.
func (p *registration) planTwin(ctx context.Context, v *View, e *edit, version schemastore.Version) error {
	entry, err := v.entryFor(ctx, version, p.candidate)
	if err == nil && entry == nil {
		entry, err = p.addTwin(ctx, v, e, version)
	}
	p.result = Registered{version, entry}
	return err
}

func (p *registration) addTwin(
	ctx context.Context, v *View, e *edit, version schemastore.Version,
) (*schemastore.Entry, error) {
	if len(v.state.Twins(version.ID)) >= maxTwins {
		return nil, Errorf(NotPermitted, "Schema %d already has %d spellings that number its messages differently.",
			version.ID, maxTwins)
	}
	id, err := p.issueID(ctx, v)
	if err != nil {
		return nil, err
	}
	return p.addEntry(v, e, p.twinOf(v, version, id))
}

func (p *registration) twinOf(v *View, version schemastore.Version, id int32) schemastore.Entry {
	return schemastore.Entry{
		ID: id, TwinOf: version.ID, Contract: v.EntryOf(version).Contract,
		Fingerprint: twinFingerprint(version.ID, p.form.Numbering),
	}
}

// importedTwin returns the version whose twin is being imported from another korvet, if that is the case.
func (p *registration) importedTwin(ctx context.Context, v *View) (schemastore.Version, bool, error) {
	version, err := v.find(p.Subject, p.Version, WithDeleted)
	if err != nil || version.ID == p.ID || p.Format != schema.Protobuf {
		return version, false, nil
	}
	_, same, err := v.match(ctx, []schemastore.Version{version}, p.candidate, p.Contract.Normalize())
	if err != nil || !same {
		return version, false, err
	}
	form, err := v.formOf(ctx, v.EntryOf(version))
	return version, form.Numbering != p.form.Numbering, err
}
