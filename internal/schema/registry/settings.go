package registry

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/security/acl"
)

const (
	levelNone        = "NONE"
	levelBackward    = "BACKWARD"
	levelForward     = "FORWARD"
	levelFull        = "FULL"
	transitiveSuffix = "_TRANSITIVE"

	policyStrict  = "STRICT"
	policyLenient = "LENIENT"

	modeReadWrite        = "READWRITE"
	modeReadOnly         = "READONLY"
	modeReadOnlyOverride = "READONLY_OVERRIDE"
	modeImport           = "IMPORT"
)

// overlay returns base with the values that are set in top.
func overlay(top, base schemastore.Config) schemastore.Config {
	return schemastore.Config{
		Compatibility: cmp.Or(top.Compatibility, base.Compatibility), Policy: cmp.Or(top.Policy, base.Policy),
		Normalize: cmp.Or(top.Normalize, base.Normalize),
	}
}

func (v *View) effectiveConfig(subject string) schemastore.Config {
	defaults := schemastore.Config{Compatibility: v.registry.opt.DefaultLevel}
	global := overlay(v.state.Config(schemastore.Global), defaults)
	return overlay(v.state.Config(subject), global)
}

// Config returns the settings in effect for a subject or for schemastore.Global. Unless inherit is set, a subject must
// have settings of its own.
func (v *View) Config(subject string, inherit bool) (schemastore.Config, error) {
	if err := Authorize(v.access, Read, subject); err != nil {
		return schemastore.Config{}, err
	}
	if !inherit && subject != schemastore.Global && v.state.Config(subject) == (schemastore.Config{}) {
		return schemastore.Config{}, Errorf(ConfigNotFound, "Subject '%s' has no settings of its own.", subject)
	}
	return v.effectiveConfig(subject), nil
}

// SetConfig changes the settings that are set in config, for a subject or for schemastore.Global.
func (r *Registry) SetConfig(ctx context.Context, access acl.Access, subject string, config schemastore.Config) (err error) {
	defer func() {
		r.record(change(ctx, "alter-settings", subject).With("compatibility", config.Compatibility), err)
	}()

	if err := cmp.Or(Authorize(access, Configure, subject), checkConfig(config)); err != nil {
		return err
	}
	return r.update(ctx, access, func(v *View, e *edit) error {
		old := v.state.Config(subject)
		e.PutConfig(subject, overlay(config, old))
		if err := v.checkWritable(subject); err != nil || old != (schemastore.Config{}) {
			return err
		}
		return v.checkRoom(0)
	})
}

func checkConfig(c schemastore.Config) error {
	direction := strings.TrimSuffix(c.Compatibility, transitiveSuffix)
	switch {
	case c == schemastore.Config{}:
		return Errorf(InvalidCompatibility, "The request sets nothing. Send, for example, {\"compatibility\":\"FULL\"}.")
	case c.Compatibility != "" && c.Compatibility != levelNone &&
		!slices.Contains([]string{levelBackward, levelForward, levelFull}, direction):
		return Errorf(InvalidCompatibility, "Invalid compatibility level. Use NONE, BACKWARD, FORWARD or FULL, "+
			"or one of the last three with _TRANSITIVE.")
	case c.Policy != "" && c.Policy != policyStrict && c.Policy != policyLenient:
		return Errorf(InvalidCompatibility, "Invalid compatibility policy. Use STRICT or LENIENT.")
	}
	return nil
}

// DeleteConfig removes the settings of a subject or of schemastore.Global, and returns those that were in effect.
func (r *Registry) DeleteConfig(
	ctx context.Context, access acl.Access, subject string,
) (old schemastore.Config, err error) {
	defer func() { r.record(change(ctx, "delete-settings", subject), err) }()

	if err := Authorize(access, Configure, subject); err != nil {
		return old, err
	}
	err = r.update(ctx, access, func(v *View, e *edit) error {
		if subject != schemastore.Global && v.state.Config(subject) == (schemastore.Config{}) {
			return subjectNotFound(subject)
		}
		old = v.effectiveConfig(subject)
		e.PutConfig(subject, schemastore.Config{})
		return v.checkWritable(subject)
	})
	return old, err
}

func (v *View) effectiveMode(subject string) string {
	global := cmp.Or(v.state.Mode(schemastore.Global), modeReadWrite)
	if global == modeReadOnlyOverride {
		return global
	}
	return cmp.Or(v.state.Mode(subject), global)
}

func (v *View) checkWritable(subject string) error {
	switch mode := v.effectiveMode(subject); {
	case mode != modeReadOnly && mode != modeReadOnlyOverride:
		return nil
	case subject == schemastore.Global:
		return Errorf(NotPermitted, "The registry is in read-only mode.")
	}
	return Errorf(NotPermitted, "Subject '%s' is in read-only mode.", subject)
}

// Mode returns the mode in effect for a subject or for schemastore.Global. Unless inherit is set, a subject must have
// a mode of its own.
func (v *View) Mode(subject string, inherit bool) (string, error) {
	if err := Authorize(v.access, Read, subject); err != nil {
		return "", err
	}
	if !inherit && subject != schemastore.Global && v.state.Mode(subject) == "" {
		return "", Errorf(ModeNotFound, "Subject '%s' has no mode of its own.", subject)
	}
	return v.effectiveMode(subject), nil
}

// SetMode sets the mode of a subject or of schemastore.Global. IMPORT needs force if there are versions already.
func (r *Registry) SetMode(ctx context.Context, access acl.Access, subject, mode string, force bool) (err error) {
	defer func() { r.record(change(ctx, "set-mode", subject).With("mode", mode), err) }()

	if err := Authorize(access, Configure, subject); err != nil {
		return err
	}
	if !slices.Contains([]string{modeReadWrite, modeReadOnly, modeReadOnlyOverride, modeImport}, mode) {
		return Errorf(InvalidMode, "Invalid mode. Use READWRITE, READONLY, READONLY_OVERRIDE or IMPORT.")
	}
	return r.update(ctx, access, func(v *View, e *edit) error {
		if mode == modeImport && !force && v.effectiveMode(subject) != modeImport && v.hasSchemas(subject) {
			return Errorf(NotPermitted, "There are schemas already. Set force=true to import beside them.")
		}
		e.PutMode(subject, mode)
		if v.state.Mode(subject) == "" {
			return v.checkRoom(0)
		}
		return nil
	})
}

// hasSchemas reports whether a subject is live. For the global settings, any subject counts.
func (v *View) hasSchemas(subject string) bool {
	if v.isLive(subject) {
		return true
	}
	return subject == schemastore.Global && slices.ContainsFunc(v.state.Subjects(), v.isLive)
}

// DeleteMode removes the mode of a subject or of schemastore.Global, and returns it.
func (r *Registry) DeleteMode(ctx context.Context, access acl.Access, subject string) (old string, err error) {
	defer func() { r.record(change(ctx, "delete-mode", subject), err) }()

	if err := Authorize(access, Configure, subject); err != nil {
		return "", err
	}
	err = r.update(ctx, access, func(v *View, e *edit) error {
		old = v.state.Mode(subject)
		if old == "" && subject != schemastore.Global {
			return subjectNotFound(subject)
		}
		e.PutMode(subject, "")
		return nil
	})
	return cmp.Or(old, modeReadWrite), err
}
