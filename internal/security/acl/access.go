package acl

import (
	"fmt"

	"github.com/korvet-io/korvet/internal/security"
)

// Access is what one caller may do under the ACLs of one moment. Two values are equal if caller and ACLs are.
// The zero value, which super users and brokers without ACLs get, allows everything.
type Access struct {
	authorizer *Authorizer
	acls       *set // nil if they are unreadable
	caller     security.Caller
}

// DeniedError is an operation that the ACLs do not allow. It omits the resource's name, which a caller that used a topic id
// must not learn.
type DeniedError struct {
	Principal security.Principal
	Operation Operation
	Resource  ResourceType
}

func (e *DeniedError) Error() string {
	return fmt.Sprintf("Authorization failed: %s needs %s on this %s.", e.Principal, OperationName(e.Operation), e.Resource)
}

// Unrestricted reports whether ACLs do not apply to the caller.
func (a Access) Unrestricted() bool { return a.authorizer == nil }

// Allows decides an operation without recording a denial. It is for filtering lists.
func (a Access) Allows(op Operation, t ResourceType, name string) bool {
	if a.Unrestricted() {
		return true
	}
	if a.acls == nil {
		return false
	}
	target := Pattern{t, Literal, name}
	if a.acls.allows(a.caller, op, target) {
		return true
	}
	return a.authorizer.opt.AllowIfNoACL && !a.acls.protects(target)
}

// AllowsAny reports whether the operation is allowed on some resource of a type (KIP-679).
func (a Access) AllowsAny(op Operation, t ResourceType) bool {
	if a.Allows(op, t, Wildcard) {
		return true
	}
	return a.acls != nil && a.acls.allowsAny(a.caller, op, t)
}

// AllowsTopic reports whether the caller may know of a topic.
func (a Access) AllowsTopic(name string) bool { return a.Allows(Describe, Topic, name) }

// Check returns a *DeniedError unless the operation is allowed. A denial is counted, and logged with the name of the request.
func (a Access) Check(request string, op Operation, t ResourceType, name string) error {
	if a.Allows(op, t, name) {
		return nil
	}
	denied := &DeniedError{a.caller.Principal, op, t}
	a.authorizer.recordDenial(a.caller, request, denied, name)
	return denied
}

// Operations returns the allowed operations on a resource as a bit field (KIP-430).
func (a Access) Operations(t ResourceType, name string) (bits int32) {
	for _, op := range OperationsOf(t) {
		if a.Allows(op, t, name) {
			bits |= 1 << op
		}
	}
	return bits
}
