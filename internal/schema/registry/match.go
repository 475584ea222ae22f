package registry

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// match returns the version that has a candidate's schema and a contract, however it is spelled. It prefers one that
// numbers the messages alike, then the one with the same fingerprint, then the highest.
func (v *View) match(
	ctx context.Context, versions []schemastore.Version, c *candidate, contract schema.Contract,
) (found schemastore.Version, ok bool, err error) {
	for _, exact := range []bool{true, false} {
		for _, version := range slices.Backward(versions) {
			e := v.EntryOf(version)
			if hasFingerprint(e, c.fingerprint) != exact {
				continue
			}
			if !exact && !v.mayBeRespelled(e, c) {
				continue
			}
			if !sameContract(contract, e.Contract, version.Number) {
				continue
			}
			stored, err := v.formOf(ctx, e)
			switch {
			case err != nil:
				return found, false, err
			case !exact && stored.Canonical != c.form.Canonical:
			case stored.Numbering == c.form.Numbering:
				return version, true, nil
			case !ok:
				found, ok = version, true
			}
		}
	}
	return found, ok, nil
}

// hasFingerprint ignores the suffixes for a contract and a numbering.
func hasFingerprint(e *schemastore.Entry, fingerprint string) bool {
	return strings.HasPrefix(e.Fingerprint, fingerprint)
}

// mayBeRespelled reports whether an entry has a candidate's schema if their canonical forms are equal.
func (v *View) mayBeRespelled(e *schemastore.Entry, c *candidate) bool {
	def := c.schema.Definition()
	if e.Format != def.Format || e.Format == schema.JSON {
		return false
	}
	inlined := e.Format == schema.Avro && len(def.References) == 0
	return inlined || slices.Equal(v.referenceKeys(e.References, e.Targets), v.referenceKeys(def.References, c.targets))
}

// referenceKeys leaves out the references that some clients send for Protobuf's built-in files.
func (v *View) referenceKeys(references []schema.Reference, targets []int32) (keys []string) {
	for i, ref := range references {
		target := v.state.Entry(schema.ID{Number: targets[i]})
		if target != nil && !schema.IsBuiltIn(ref.Name) {
			keys = append(keys, fmt.Sprintln(ref, target.Fingerprint))
		}
	}
	slices.Sort(keys)
	return keys
}

// formOf returns an entry's form. It compiles a schema that version 0.3.0 stored without one, once in each process.
func (v *View) formOf(ctx context.Context, e *schemastore.Entry) (schemastore.Form, error) {
	if e.Canonical != "" || e.Format == schema.JSON {
		return e.Form, nil
	}
	key := e.TextSum + e.Fingerprint
	if known, ok := v.registry.forms.Load(key); ok {
		return known.(schemastore.Form), nil
	}
	compiled, err := v.registry.store.Compiled(ctx, v.state, e)
	if errors.Is(err, schema.ErrNotFound) { // a lost text must not block the subject
		return schemastore.Form{}, nil
	}
	if err != nil {
		return schemastore.Form{}, err
	}
	form, err := formOf(compiled)
	if err != nil {
		return schemastore.Form{}, fmt.Errorf("normalise schema %d: %w", e.ID, err)
	}
	v.registry.forms.Store(key, form)
	return form, nil
}

// matchInheriting is match with the contract as it was sent, and then with what a new version would inherit.
func (v *View) matchInheriting(
	ctx context.Context, subject string, versions []schemastore.Version, c *candidate, sent schema.Contract,
) (schemastore.Version, bool, error) {
	version, ok, err := v.match(ctx, versions, c, sent.Normalize())
	if ok || err != nil {
		return version, ok, err
	}
	inherited := v.inherit(subject, sent)
	if contractText(inherited) == contractText(sent.Normalize()) {
		return version, false, nil
	}
	return v.match(ctx, versions, c, inherited)
}
