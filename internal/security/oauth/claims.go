package oauth

import (
	"fmt"
	"slices"
	"strings"
)

// maxGroupBytes bounds the names of one user's groups together. It holds about 900 UUIDs.
const maxGroupBytes = 32 << 10

// Claims are the decoded claims of a token.
type Claims map[string]any

// Find returns a claim, or nil. A name that is no claim is read as a path, such as Keycloak's realm_access.roles.
func (c Claims) Find(name string) any {
	if value, found := c[name]; found {
		return value
	}

	first, rest, isPath := strings.Cut(name, ".")
	if nested, ok := c[first].(map[string]any); ok && isPath {
		return Claims(nested).Find(rest)
	}
	return nil
}

// Groups returns the sorted names in a claim, which is a list or one name. An absent claim means no groups. It fails
// rather than return only some of them, because a denial for a missing group would not apply.
func (c Claims) Groups(name string) ([]string, error) {
	value := c.Find(name)
	if value == nil {
		// Microsoft Entra replaces a list of over 200 groups by a reference, as in OpenID Connect's distributed claims,
		// or by the claim hasgroups.
		references, _ := c["_claim_names"].(map[string]any)
		isMarked := name == "groups" && c["hasgroups"] != nil
		if references[name] != nil || isMarked {
			return nil, fmt.Errorf("the provider has left out the claim %s, which is probably too long: "+
				"let it send only the groups that are assigned to korvet", name)
		}
		return nil, nil
	}

	items, isList := value.([]any)
	if !isList {
		items = []any{value}
	}
	var groups []string
	size := 0
	for _, item := range items {
		group, isText := item.(string)
		if !isText || strings.Contains(group, "\x00") {
			return nil, fmt.Errorf("the claim %s is not a list of names: choose another claim for the groups", name)
		}
		groups = append(groups, group)
		size += len(group)
	}
	if size > maxGroupBytes {
		return nil, fmt.Errorf("the claim %s exceeds %d KiB: let the provider send only the groups that korvet needs",
			name, maxGroupBytes>>10)
	}

	slices.Sort(groups)
	return slices.Compact(groups), nil
}
