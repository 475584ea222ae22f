package schemacopy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

// config holds the settings of a subject, or the global ones, as GET /config returns them. It is nil for none.
type config map[string]any

const levelKey = "compatibilityLevel"

// copiedSettings are those that korvet has, with their defaults. That of the level is up to each registry.
var copiedSettings = config{levelKey: nil, "compatibilityPolicy": "STRICT", "normalize": false}

func configPath(name string) string {
	if name == sr.GlobalSubject {
		return "/config"
	}
	return "/config/" + url.PathEscape(name)
}

func (r *registry) config(ctx context.Context, name string) (config, error) {
	var found config
	err := r.client.Do(ctx, http.MethodGet, configPath(name), nil, &found)
	if err != nil && status(err) != http.StatusNotFound {
		return nil, fmt.Errorf("read the settings of %s at the %s: %w", owner(name), r.name, err)
	}
	maps.DeleteFunc(found, func(_ string, value any) bool { return value == nil })
	return found, nil
}

func owner(name string) string {
	if name == sr.GlobalSubject {
		return "the registry"
	}
	return "subject " + name
}

// setting returns a value as text, or "" if it is not set.
func (c config) setting(key string) string {
	if c[key] == nil {
		return ""
	}
	return fmt.Sprint(c[key])
}

// unsupported describes the settings that korvet lacks and that are in use, or returns "".
func (c config) unsupported(name string) string {
	var keys []string
	for key := range c {
		_, isCopied := copiedSettings[key]
		if !isCopied && !slices.Contains([]string{"", "false", "map[]", "[]"}, c.setting(key)) {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return ""
	}
	slices.Sort(keys)
	return fmt.Sprintf("the settings of %s that korvet lacks, and that apply to later versions: %s", owner(name),
		strings.Join(keys, ", "))
}

// update returns the body of the PUT that sets the copied settings.
func (c config) update() config {
	body := config{}
	for key := range copiedSettings {
		if c[key] != nil {
			body[strings.Replace(key, levelKey, "compatibility", 1)] = c[key]
		}
	}
	return body
}

// configChange is what the target needs to have the source's settings.
type configChange struct {
	reset       bool // it has one that the source does not have
	update      config
	unsupported string
}

func (c *Copier) compareConfig(ctx context.Context, name string) (change configChange, _ error) {
	want, err := c.from.config(ctx, name)
	if err != nil {
		return change, err
	}
	have, err := c.to.config(ctx, name)
	if err != nil {
		return change, err
	}
	change.unsupported = want.unsupported(name)
	if len(want.update()) == 0 {
		change.reset = len(have) > 0 && name != sr.GlobalSubject
		return change, nil
	}
	inherited := config{} // korvet shows a subject's settings together with the global ones
	if name != sr.GlobalSubject {
		inherited, err = c.to.config(ctx, sr.GlobalSubject)
		if err != nil {
			return change, err
		}
	}
	differs := false
	for key := range copiedSettings {
		usual := cmp.Or(inherited.setting(key), copiedSettings.setting(key))
		if want[key] != nil {
			differs = differs || want.setting(key) != have.setting(key)
		} else if usual != "" && cmp.Or(have.setting(key), usual) != usual {
			change.reset = true
		}
	}
	if differs || change.reset {
		change.update = want.update()
	}
	return change, nil
}

// copyConfig copies the settings of a subject, or the global ones.
func (c *Copier) copyConfig(ctx context.Context, name string) error {
	change, err := c.compareConfig(ctx, name)
	if err != nil {
		return err
	}
	if change.unsupported != "" {
		c.Notice(change.unsupported, "leaving out "+change.unsupported)
	}
	if change.reset {
		err = c.To.Do(ctx, http.MethodDelete, configPath(name), nil, nil)
	}
	if status(err) == http.StatusNotFound { // a concurrent run was faster
		err = nil
	}
	if err == nil && change.update != nil {
		err = c.To.Do(ctx, http.MethodPut, configPath(name), change.update, nil)
	}
	if err != nil {
		return fmt.Errorf("copy the settings of %s: %w", owner(name), err)
	}
	return nil
}
