package useradmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// ACLs outlive their user, as in Kafka, so the next user of that name would have its rights. Those that allow something
// to a name are its grants. Denials always stay: a token or a certificate may have the same name.

// Choice says what becomes of a name's grants when its user is created or deleted.
type Choice string

// The choices.
const (
	NoChoice     Choice = ""
	KeepGrants   Choice = "keep"
	DeleteGrants Choice = "delete"
)

// ParseChoice accepts the text of a Choice.
func ParseChoice(text string) (Choice, error) {
	if !slices.Contains([]Choice{NoChoice, KeepGrants, DeleteGrants}, Choice(text)) {
		return NoChoice, errors.New("must be keep or delete")
	}
	return Choice(text), nil
}

// maxNamedGrants are spelled out in a GrantsError.
const maxNamedGrants = 5

// GrantsError refuses a change after which a user would have rights that nobody has chosen to give it.
type GrantsError struct{ Grants []acl.Binding }

func (e *GrantsError) Error() string {
	var named []string
	for _, b := range e.Grants[:min(len(e.Grants), maxNamedGrants)] {
		name := b.Name
		if b.Type == acl.Prefixed {
			name += acl.Wildcard
		}
		named = append(named, fmt.Sprintf("%s on %s %q", acl.OperationName(b.Operation), b.Resource, name))
	}
	if others := len(e.Grants) - len(named); others > 0 {
		named = append(named, fmt.Sprintf("and %d more", others))
	}
	return "a new user of this name would inherit " + strings.Join(named, ", ")
}

func grantsOf(name string) acl.Filter {
	f := acl.Everything()
	f.Principal = new(security.User(name).String())
	f.PermissionType = acl.Allow
	return f
}

// check returns a *GrantsError if there is no choice, and the name has grants other than the intended ones.
func (c Choice) check(ctx context.Context, d Directory, name string, intended []acl.Binding) error {
	if c != NoChoice {
		return nil
	}

	grants, err := d.ACLs(ctx, grantsOf(name))
	if err != nil {
		return err
	}
	grants = slices.DeleteFunc(grants, func(b acl.Binding) bool { return slices.Contains(intended, b) })
	if len(grants) > 0 {
		return &GrantsError{grants}
	}
	return nil
}

func (c Choice) apply(ctx context.Context, d Directory, name string) error {
	if c != DeleteGrants {
		return nil
	}

	grants, err := d.ACLs(ctx, grantsOf(name)) // A broker whose ACLs are off would refuse the deletion.
	if err != nil || len(grants) == 0 {
		return err
	}
	return d.DeleteACLs(ctx, grantsOf(name))
}
