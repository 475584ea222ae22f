package registry

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"math"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// Registration is a schema to add to a subject, to look up or to check.
type Registration struct {
	Subject string
	// Definition may be empty if Contract is not, to give the latest version's schema another contract.
	schema.Definition
	// Contract inherits each nil part from the latest version, except in the mode IMPORT.
	Contract schema.Contract
	// ID must be set in the mode IMPORT, and only then. Version is optional; in other modes it must be the next one.
	ID, Version int32
	GUID        uuid.UUID // of an import, which keeps it; may be zero
}

// Registered is the result of a registration or a look-up.
type Registered struct {
	Version schemastore.Version
	// Entry is what the caller's records must name: the version's schema, or its twin.
	Entry *schemastore.Entry
}

// Register adds a version to a subject, or returns the one that already has the schema.
func (r *Registry) Register(ctx context.Context, access acl.Access, req Registration) (Registered, error) {
	result, existed, err := r.register(ctx, access, req)
	if !existed { // Serializers register their schema at every start.
		r.record(withVersionDetails(change(ctx, "register", req.Subject), result.Version), err)
	}
	return result, err
}

func (r *Registry) register(ctx context.Context, access acl.Access, req Registration) (_ Registered, existed bool, _ error) {
	if err := Authorize(access, Register, req.Subject); err != nil {
		return Registered{}, false, err
	}
	v, err := r.View(ctx, access)
	if err != nil {
		return Registered{}, false, err
	}
	p, err := v.prepare(ctx, req)
	if err != nil {
		return Registered{}, false, err
	}
	version, found, err := p.findExisting(ctx, v)
	if err != nil {
		return Registered{}, false, err
	}
	if found { // the usual case, which need not wait for changes
		entry, err := v.entryFor(ctx, version, p.candidate)
		if err != nil {
			return Registered{}, false, err
		}
		if entry != nil {
			return Registered{version, entry}, true, r.store.Persist(ctx)
		}
	}
	err = r.update(ctx, access, func(v *View, e *edit) error {
		err := p.plan(ctx, v, e)
		existed = len(e.Change) == 0
		return err
	})
	if err == nil && r.opt.Added != nil {
		r.opt.Added(ctx, req.Subject)
	}
	return p.result, existed && err == nil, err
}

// registration is a Registration in progress.
type registration struct {
	Registration
	*candidate
	issued int32 // kept when the plan is repeated
	result Registered
}

func (v *View) prepare(ctx context.Context, req Registration) (_ *registration, err error) {
	if err := checkContract(req.Contract); err != nil {
		return nil, err
	}
	if strings.TrimSpace(req.Text) == "" && req.Contract != (schema.Contract{}) {
		if latest, missing := v.find(req.Subject, Latest, Live); missing == nil {
			req.Definition, err = v.registry.store.Definition(ctx, v.EntryOf(latest))
		}
	}
	if err != nil {
		return nil, err
	}
	c, err := v.compile(ctx, req.Definition)
	return &registration{Registration: req, candidate: c}, err
}

func (p *registration) findExisting(ctx context.Context, v *View) (schemastore.Version, bool, error) {
	versions := slices.DeleteFunc(Live.apply(v.state.Versions(p.Subject)), func(version schemastore.Version) bool {
		otherID := p.ID != 0 && p.ID != version.ID
		otherNumber := p.Version != 0 && p.Version != version.Number
		return otherID || otherNumber
	})
	if p.ID != 0 {
		return v.match(ctx, versions, p.candidate, p.Contract.Normalize())
	}
	return v.matchInheriting(ctx, p.Subject, versions, p.candidate, p.Contract)
}

func (p *registration) plan(ctx context.Context, v *View, e *edit) error {
	existing, found, err := p.findExisting(ctx, v)
	if err != nil {
		return err
	}
	if found {
		return p.planTwin(ctx, v, e, existing)
	}
	if err := cmp.Or(p.checkMode(v), p.checkFlaws(ctx, v), p.checkReferences(v), v.checkRoom(0)); err != nil {
		return err
	}
	if p.ID != 0 {
		return p.planImport(ctx, v, e)
	}
	number, err := p.number(v)
	if err != nil {
		return err
	}
	entry, err := p.chooseEntry(ctx, v, e, withVersion(v.inherit(p.Subject, p.Contract), number))
	if err != nil {
		return err
	}
	p.addVersion(e, number, entry)
	return nil
}

func (p *registration) addVersion(e *edit, number int32, entry *schemastore.Entry) {
	p.result = Registered{schemastore.Version{Subject: p.Subject, Number: number, ID: entry.ID}, entry}
	e.PutVersion(p.result.Version)
}

func (p *registration) checkMode(v *View) error {
	if err := v.checkWritable(p.Subject); err != nil {
		return err
	}
	switch importing := v.effectiveMode(p.Subject) == modeImport; {
	case importing && p.ID == 0:
		return Errorf(NotPermitted, "Subject '%s' is in the mode IMPORT, so a schema needs an id.", p.Subject)
	case !importing && p.ID != 0:
		return Errorf(NotPermitted, "Subject '%s' is not in the mode IMPORT, so an id cannot be chosen.", p.Subject)
	case importing: // ids are shared by all subjects
		return Authorize(v.access, Configure, schemastore.Global)
	}
	return nil
}

// checkFlaws accepts a schema that version 0.3.0 stored. It also lets a subject whose latest version has what only an
// import may have go on with that.
func (p *registration) checkFlaws(ctx context.Context, v *View) error {
	flaw := p.schema.Flaw(p.ID != 0)
	known := v.state.WithFingerprint(p.fingerprint)
	storedWithoutForm := known != nil && known.Canonical == ""
	if flaw == nil || storedWithoutForm {
		return nil
	}
	if latest, missing := v.find(p.Subject, Latest, Live); missing == nil && p.schema.Flaw(true) == nil {
		previous, err := v.registry.store.Compiled(ctx, v.state, v.EntryOf(latest))
		if err != nil || previous.Flaw(false) != nil {
			return err
		}
	}
	return Errorf(InvalidSchema, "Invalid schema of type %s: %v", p.schema.Format(), flaw)
}

// checkReferences makes sure that no referenced version was deleted, before or since the schema was compiled.
func (p *registration) checkReferences(v *View) error {
	filter := Live
	if p.ID != 0 {
		filter = WithDeleted
	}
	for i, ref := range p.schema.Definition().References {
		if version, err := v.find(ref.Subject, ref.Version, filter); err != nil || version.ID != p.targets[i] {
			return missingReference(ref)
		}
	}
	return nil
}

// number returns the number of the new version.
func (p *registration) number(v *View) (int32, error) {
	last, _ := v.find(p.Subject, Latest, WithDeleted) // zero in a new subject
	switch {
	case p.ID != 0 && p.Version != 0:
		if taken, err := v.find(p.Subject, p.Version, WithDeleted); err == nil && taken.ID != p.ID {
			return 0, Errorf(NotPermitted, "Version %d of subject '%s' already has schema %d.",
				p.Version, p.Subject, taken.ID)
		}
		return p.Version, nil
	case last.Number == math.MaxInt32:
		return 0, Errorf(NotPermitted, "Subject '%s' has no version numbers left.", p.Subject)
	case p.Version != 0 && p.Version != last.Number+1:
		return 0, Errorf(InvalidSchema, "The next version of subject '%s' is %d, not %d.",
			p.Subject, last.Number+1, p.Version)
	}
	return last.Number + 1, nil
}

// chooseEntry checks compatibility, and returns the schema's entry, which it adds if no subject has the schema.
func (p *registration) chooseEntry(
	ctx context.Context, v *View, e *edit, contract schema.Contract,
) (*schemastore.Entry, error) {
	config := v.effectiveConfig(p.Subject)
	reasons, err := v.incompatibilities(ctx, p.Subject, p.candidate, Live.apply(v.state.Versions(p.Subject)))
	if err != nil {
		return nil, err
	}
	if len(reasons) > 0 {
		return nil, Errorf(Incompatible, "The schema is incompatible with an earlier schema of subject '%s' "+
			"at the level %s: %s", p.Subject, config.Compatibility, strings.Join(reasons, "; "))
	}
	fingerprint := withContract(p.fingerprint, contract)
	known := v.state.WithFingerprint(fingerprint)
	if known != nil {
		form, err := v.formOf(ctx, known)
		if err != nil {
			return nil, err
		}
		if form.Numbering != p.form.Numbering {
			fingerprint += numberingSeparator + p.form.Numbering
			known = v.state.WithFingerprint(fingerprint)
		}
	}
	if known != nil {
		return known, nil
	}
	id, err := p.issueID(ctx, v)
	if err != nil {
		return nil, err
	}
	return p.addEntry(v, e, schemastore.Entry{ID: id, Fingerprint: fingerprint, Contract: contract})
}

func (p *registration) issueID(ctx context.Context, v *View) (_ int32, err error) {
	if p.issued == 0 || v.state.Entry(schema.ID{Number: p.issued}) != nil {
		p.issued, err = v.registry.store.NextID(ctx, v.state)
	}
	return p.issued, err
}

// addEntry completes an entry with the candidate's schema, and adds it.
func (p *registration) addEntry(v *View, e *edit, entry schemastore.Entry) (*schemastore.Entry, error) {
	def := p.schema.Definition()
	if def.Format == schema.Avro { // only Java could read them
		def.Text = schema.WithoutComments(def.Text)
	}
	var compact bytes.Buffer
	if def.Format != schema.Protobuf && json.Compact(&compact, []byte(def.Text)) == nil {
		def.Text = compact.String()
	}
	entry.GUID = cmp.Or(entry.GUID, entry.Contract.GUID(def))
	entry.Format = def.Format
	entry.Form = p.form
	entry.References, entry.Targets = def.References, p.targets
	entry.TextSum = schemastore.TextSum(def.Text)
	entry.Size = len(def.Text)
	for _, ref := range def.References {
		entry.Size += len(ref.Name) + len(ref.Subject)
	}
	// The usual GUID covers neither the format nor the content of references, so two schemas can have the same.
	if other := v.state.Entry(schema.ID{GUID: entry.GUID}); other != nil && other.Fingerprint != entry.Fingerprint {
		entry.GUID = uuid.NewMD5(entry.GUID, []byte(entry.Fingerprint))
	}
	e.PutEntry(entry)
	e.texts = []string{def.Text}
	return &entry, cmp.Or(v.checkRoom(entry.Size), v.checkContractRoom(entry.Contract))
}
