package api

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/acl"
)

// needs declares a route's authorization. A route without a declaration is not served.
type needs struct {
	// public routes need no ACL.
	public bool
	// admin lists operations on the cluster of which the whole request needs one. It is checked before the handler
	// runs.
	admin []acl.Operation
	// The operation that is needed on each resource of a type. The handler passes the names to authorize.
	topic, group, txn, cluster acl.Operation
}

func admin(anyOf ...acl.Operation) needs { return needs{admin: anyOf} }

// onConfigs is the declaration of the routes for settings.
func onConfigs(op acl.Operation) needs { return needs{topic: op, group: op, cluster: op} }

func (n *needs) declared() bool {
	return n.public || len(n.admin) > 0 || n.topic|n.group|n.txn|n.cluster != 0
}

// on returns the operation declared for a resource type. It panics if there is none, even when ACLs are off, so that
// tests catch the omission.
func (n *needs) on(t acl.ResourceType) acl.Operation {
	op := [...]acl.Operation{acl.Topic: n.topic, acl.Group: n.group, acl.TransactionalID: n.txn,
		acl.Cluster: n.cluster}[t]
	if op == 0 {
		panic("the route declares no operation on " + t.String())
	}
	return op
}

// authorize checks the route's operation on a resource. A denial is logged and counted.
func (c *call) authorize(t acl.ResourceType, name string) error {
	return c.require(c.route.needs.on(t), t, name)
}

// require is authorize for an operation that only some requests of a route need.
func (c *call) require(op acl.Operation, t acl.ResourceType, name string) error {
	if err := c.access.Check(c.route.name, op, t, name); err != nil {
		return err
	}
	if t == acl.TransactionalID && op == acl.Write {
		return c.checkTransactionalID(name)
	}
	return nil
}

// allowed is like authorize but does not log or count a denial. Use it to filter lists and to try alternatives.
func (c *call) allowed(t acl.ResourceType, name string) bool {
	return c.access.Allows(c.route.needs.on(t), t, name)
}

// authorizeAdmin checks the operations that the whole request needs.
func (c *call) authorizeAdmin() error {
	ops := c.route.needs.admin
	if len(ops) == 0 || slices.ContainsFunc(ops, c.allowedOnCluster) {
		return nil
	}
	return c.require(ops[0], acl.Cluster, acl.ClusterName)
}

func (c *call) allowedOnCluster(op acl.Operation) bool {
	return c.access.Allows(op, acl.Cluster, acl.ClusterName)
}

// authorizeCreation checks the creation of a topic, explicit or on demand.
func (c *call) authorizeCreation(topic string) error {
	if c.allowedOnCluster(acl.Create) {
		return nil
	}
	return c.require(acl.Create, acl.Topic, topic)
}

// authorizeTopics checks the route's operation on each of the topics.
func (c *call) authorizeTopics(names []string) error {
	for _, name := range names {
		if err := c.authorize(acl.Topic, name); err != nil {
			return err
		}
	}
	return nil
}

// authorizeConfigs checks access to a resource's settings.
func (c *call) authorizeConfigs(kind kmsg.ConfigResourceType, name string) error {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		return c.authorize(acl.Topic, name)
	case kmsg.ConfigResourceTypeGroupConfig:
		return c.authorize(acl.Group, name)
	}
	return c.authorize(acl.Cluster, acl.ClusterName)
}

// authorizeMember checks the group that a member's request names.
func (c *call) authorizeMember(group string) error {
	if err := c.authorize(acl.Group, group); err != nil {
		return err
	}
	return checkGroupID(group)
}

// clusterOperations is the authorized-operations field of the cluster, which is empty without DESCRIBE.
func (c *call) clusterOperations() int32 {
	if !c.allowedOnCluster(acl.Describe) {
		return 0
	}
	return c.access.Operations(acl.Cluster, acl.ClusterName)
}

func isDenied(err error) bool {
	_, denied := errors.AsType[*acl.DeniedError](err)
	return denied
}
