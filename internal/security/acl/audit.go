package acl

import (
	"strings"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/audit"
)

const maxLoggedName = 256

// recordDenial counts every denial. It logs those that the audit log admits, so a client that retries cannot flood
// either log.
func (a *Authorizer) recordDenial(caller security.Caller, request string, d *DeniedError, name string) {
	operation := OperationName(d.Operation)
	a.opt.Denied(d.Resource.String(), operation)
	name = name[:min(len(name), maxLoggedName)]

	e := audit.By(caller, request).Refused("the ACLs do not allow it")
	e.Action = strings.ToLower(operation)
	e.ObjectType = strings.ToLower(d.Resource.String())
	e.Object = name
	if omitted, written := a.opt.Audit.TryRecord(e); written {
		a.opt.Hash.Log.Warn("access denied", "principal", d.Principal.String(), "host", caller.Address.String(),
			"operation", operation, "resource_type", d.Resource.String(), "resource", name, "request", request,
			"omitted", omitted)
	}
}
