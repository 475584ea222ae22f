package api

import "github.com/korvet-io/korvet/internal/security/acl"

// securityHandler manages ACLs, quotas and users. It also refuses delegation tokens, and the SASL requests that are not
// part of a login, which kafka/server handles.
type securityHandler struct {
	cluster Cluster
	acls    *acl.Authorizer
	quotas  Quotas
	users   Users

	failures *failureReporter
}

func newSecurityHandler(d *Deps, shared *collaborators) *securityHandler {
	return &securityHandler{
		cluster: d.Cluster,
		acls:    d.ACLs,
		quotas:  d.Quotas,
		users:   d.Users,

		failures: shared.failures,
	}
}
