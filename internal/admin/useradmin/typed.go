package useradmin

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/config/units"
)

// ParseName returns a new user's name without its padding, with warnings if it is probably mistyped.
func ParseName(typed string) (name string, warnings []string) {
	name = units.Trim(typed)
	if name != typed {
		warnings = append(warnings, fmt.Sprintf("the spaces around the user name %q are removed", typed))
	}
	if warning := units.UserNameWarning(name); warning != "" {
		warnings = append(warnings, fmt.Sprintf("the user name %q %s", name, warning))
	}
	return name, warnings
}

// NameOf returns the name of a user that was typed as a name or as a principal.
func NameOf(typed string) string {
	return units.Trim(strings.TrimPrefix(units.Trim(typed), units.UserPrefix))
}
