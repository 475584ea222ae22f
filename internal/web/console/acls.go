package console

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/acladmin"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// aclScope is what ACLs that differ only in their operation have in common.
type aclScope struct {
	Permission string `json:"permission" doc:"ALLOW, the default, or DENY."`
	Principal  string `json:"principal" doc:"User:name, or User:* for everyone."`
	Host       string `json:"host" doc:"An IP address, a CIDR range or, by default, *."`
	Type       string `json:"resource_type" doc:"TOPIC, GROUP, CLUSTER or TRANSACTIONAL_ID."`
	Pattern    string `json:"pattern_type" doc:"LITERAL, the default, or PREFIXED."`
	Resource   string `json:"resource" doc:"A name, a prefix or *. The cluster needs none."`
}

type aclRule struct {
	aclScope
	Operation string `json:"operation"`
}

type newACLs struct {
	aclScope
	Operations []string `json:"operations" doc:"One ACL is created for each."`
}

type changedACLs struct {
	ACLs []aclRule `json:"acls"`
}

func rulesOf(bindings []acl.Binding) []aclRule {
	rules := make([]aclRule, len(bindings))
	for i, b := range bindings {
		scope := aclScope{b.Permission.String(), b.Principal, b.Host, b.Resource.String(), b.Type.String(), b.Name}
		rules[i] = aclRule{scope, acl.OperationName(b.Operation)}
	}
	return rules
}

// aclParams name one ACL.
func aclParams() (params []param) {
	for _, name := range strings.Fields("permission principal host resource_type pattern_type resource operation") {
		params = append(params, param{name, "string", "Of the existing ACL, as the list has it."})
	}
	return params
}

// Path returns the address of the ACL in the API.
func (r aclRule) Path() string {
	return "/acls?" + url.Values{
		"permission": {r.Permission}, "principal": {r.Principal}, "host": {r.Host}, "resource_type": {r.Type},
		"pattern_type": {r.Pattern}, "resource": {r.Resource}, "operation": {r.Operation},
	}.Encode()
}

// Editable reports whether the form offers the ACL's resource type.
func (r aclRule) Editable() bool {
	t, _ := kmsg.ParseACLResourceType(r.Type)
	return acl.OperationsOf(t) != nil
}

// binding parses an ACL. An unknown word leaves a zero, which Validate rejects.
func (s aclScope) binding(operation string) (acl.Binding, error) {
	b := acl.Binding{Principal: s.Principal, Host: cmp.Or(s.Host, acl.Wildcard), Pattern: acl.Pattern{Name: s.Resource}}
	b.Permission, _ = kmsg.ParseACLPermissionType(cmp.Or(s.Permission, "ALLOW"))
	b.Resource, _ = kmsg.ParseACLResourceType(s.Type)
	b.Type, _ = kmsg.ParseACLResourcePatternType(cmp.Or(s.Pattern, "LITERAL"))
	b.Operation, _ = acl.ParseOperation(operation)
	if b.Resource == acl.Cluster {
		b.Name = cmp.Or(b.Name, acl.ClusterName)
	}
	if err := b.Validate(); err != nil {
		return b, invalid("%v", err)
	}
	return b, nil
}

// bindings reads typed ACLs. It refuses those that Kafka would store, but that could never apply.
func (n newACLs) bindings() (list []acl.Binding, _ error) {
	n.Principal, n.Host, n.Resource = units.Trim(n.Principal), units.Trim(n.Host), units.Trim(n.Resource)
	if len(n.Operations) == 0 {
		return nil, invalid("choose at least one operation")
	}
	for _, operation := range n.Operations {
		switch b, err := n.binding(operation); {
		case err != nil:
			return nil, err
		case !strings.HasPrefix(b.Principal, "User:") || b.Principal == "User:":
			return nil, invalid("principal %q is not of the form User:name", b.Principal)
		case b.Host != acl.Wildcard && !acl.HostRange(b.Host).IsValid():
			return nil, invalid("host %q is not an IP address, a CIDR range or *", b.Host)
		case b.Resource == acl.Topic && strings.Contains(b.Name, "*") && (b.Name != acl.Wildcard || b.Type != acl.Literal):
			return nil, invalid("* stands for all topics only as the whole literal name: write a prefix without it")
		case b.Operation != acl.All && !slices.Contains(acl.OperationsOf(b.Resource), b.Operation):
			return nil, invalid("%s does not apply to a resource of type %s", acl.OperationName(b.Operation), b.Resource)
		default:
			list = append(list, b)
		}
	}
	return list, nil
}

type aclList struct {
	Enabled bool      `json:"enabled" doc:"If not, everyone may do everything."`
	ACLs    []aclRule `json:"acls"`
	Paging  paging    `json:"paging"`
}

func listACLs(q *request) (_ *aclList, err error) {
	var all []acl.Binding
	if q.ACLs != nil {
		all, err = acladmin.List(q.ctx, q.kafka, []acl.Filter{{
			ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}})
		if err != nil {
			return nil, err
		}
	}
	all = slices.DeleteFunc(all, func(b acl.Binding) bool { return !q.matches(b.Principal) && !q.matches(b.Name) })
	page, paging, err := sortedPage(q, all, columns[acl.Binding]{
		"name":       func(b acl.Binding) sortKey { return sortKey{float64(b.Resource), b.Name} },
		"principal":  func(b acl.Binding) sortKey { return byText(b.Principal) },
		"permission": func(b acl.Binding) sortKey { return byText(b.Permission.String()) },
		"operation":  func(b acl.Binding) sortKey { return byText(acl.OperationName(b.Operation)) },
		"host":       func(b acl.Binding) sortKey { return byText(b.Host) },
	})
	return &aclList{q.ACLs != nil, rulesOf(page), paging}, err
}

func createACLs(q *request, n newACLs) (changedACLs, error) {
	bindings, err := n.bindings()
	if err == nil {
		bindings, err = acladmin.Create(q.ctx, q.kafka, bindings)
	}
	return changedACLs{rulesOf(bindings)}, err
}

// existingACL returns the ACL that the query names, and a filter for it alone.
func (q *request) existingACL() (acl.Binding, []acl.Filter, error) {
	get := q.query.Get
	scope := aclScope{get("permission"), get("principal"), get("host"), get("resource_type"), get("pattern_type"),
		get("resource")}
	b, err := scope.binding(get("operation"))
	if err != nil {
		return b, nil, err
	}
	filter := []acl.Filter{{ResourceType: b.Resource, ResourceName: &b.Name, ResourcePatternType: b.Type,
		Principal: &b.Principal, Host: &b.Host, Operation: b.Operation, PermissionType: b.Permission}}
	found, err := acladmin.List(q.ctx, q.kafka, filter)
	if err == nil && len(found) == 0 {
		err = failure(http.StatusNotFound, "there is no such ACL")
	}
	return b, filter, err
}

// replaceACL creates the new ACLs first, so that neither a right nor a denial that both have lapses in between.
func replaceACL(q *request, n newACLs) (changedACLs, error) {
	old, filter, err := q.existingACL()
	if err != nil {
		return changedACLs{}, err
	}
	created, err := createACLs(q, n)
	if err == nil && !slices.Contains(created.ACLs, rulesOf([]acl.Binding{old})[0]) {
		_, err = acladmin.Delete(q.ctx, q.kafka, filter)
	}
	return created, err
}

func deleteACL(q *request) (changedACLs, error) {
	_, filter, err := q.existingACL()
	if err != nil {
		return changedACLs{}, err
	}
	deleted, err := acladmin.Delete(q.ctx, q.kafka, filter)
	return changedACLs{rulesOf(deleted)}, err
}

// operationChoice is an operation in a form, with the resource types that it applies to.
type operationChoice struct{ Name, Types string }

func operationChoices() (choices []operationChoice) {
	for _, t := range []acl.ResourceType{acl.Topic, acl.Group, acl.Cluster, acl.TransactionalID} {
		for _, op := range acl.OperationsOf(t) {
			name := acl.OperationName(op)
			i := slices.IndexFunc(choices, func(c operationChoice) bool { return c.Name == name })
			if i < 0 {
				i, choices = len(choices), append(choices, operationChoice{Name: name})
			}
			choices[i].Types += t.String() + " "
		}
	}
	return choices
}
