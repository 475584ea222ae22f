package quotaadmin

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security/quota"
)

// Warnings says why a quota's entity probably matches no client.
func Warnings(e quota.Entity) (warnings []string) {
	if warning := cmp.Or(patternWarning(e.User.Name), units.UserNameWarning(e.User.Name)); warning != "" {
		warnings = append(warnings, fmt.Sprintf("the user name %q %s", e.User.Name, warning))
	}
	if warning := cmp.Or(patternWarning(e.Client.Name), units.NameWarning(e.Client.Name)); warning != "" {
		warnings = append(warnings, fmt.Sprintf("the client id %q %s", e.Client.Name, warning))
	}
	return warnings
}

// patternWarning reports a name that was probably meant to stand for others. Kafka's tools print the default as
// <default>.
func patternWarning(name string) string {
	wildcard := strings.Contains(name, "*") && !units.IsSubject(name)
	if wildcard || name == "<default>" {
		return "matches only exactly that name: quotas have no wildcards, but a default for each user or client id"
	}
	return ""
}
