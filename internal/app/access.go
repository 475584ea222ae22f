package app

import (
	"context"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/quota"
)

// openAccess sets up ACLs and quotas. A process without a broker needs the ACLs for its HTTP port.
func (p *parts) openAccess() {
	log := p.log.With(componentKey, "api")
	hash := func(key string) metadata.HashOptions {
		return metadata.HashOptions{Key: key, Timeout: metadataTimeout(&p.cfg), Log: log}
	}
	if p.cfg.Broker.Enabled {
		p.quotas = quota.New(p.redis, hash(p.cfg.Namespace+":quotas"))
	}
	c := &p.cfg.ACL
	if !c.Enabled {
		return
	}
	opt := acl.Options{
		Hash: hash(acl.Key(p.cfg.Namespace)), AllowIfNoACL: c.AllowIfNoACL, MaxAge: p.store.Cluster.HashAge,
		Denied: p.metrics.Access.Denied, Audit: p.audit, SuperGroups: c.SuperGroupNames(),
	}
	for _, name := range c.SuperUserNames() {
		opt.SuperUsers = append(opt.SuperUsers, security.User(name))
	}
	if c.SuperUsers == "" {
		log.Warn("ACLs are enabled without korvet.broker.super-users: " +
			"only a principal with ALTER on the cluster can change them")
	}
	p.acls = acl.New(p.redis, opt)
}

func (p *parts) runAccess(ctx context.Context) {
	if p.quotas != nil {
		p.running.Go(func() { p.quotas.Run(ctx) })
	}
	if p.acls != nil {
		p.running.Go(func() { p.acls.Run(ctx) })
	}
}

// aclFailure returns one line if the ACLs cannot be used.
func (p *parts) aclFailure() []string {
	if p.acls == nil || p.acls.Err() == nil {
		return nil
	}
	return []string{"the ACLs cannot be loaded: only super users are served"}
}
