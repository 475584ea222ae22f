package useradmin

import (
	"fmt"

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
