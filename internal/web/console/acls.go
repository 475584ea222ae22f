package console

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/acladmin"
	"github.com/korvet-io/korvet/internal/admin/useradmin"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// aclScope is what ACLs that differ only in their operation have in common.
type aclScope struct {
	Permission string `json:"permission" doc:"ALLOW, the default, or DENY."`
	Principal  string `json:"principal" doc:"User:name, Group:name, or User:* for everyone. A new ACL may list several."`
	Host       string `json:"host" doc:"An IP address, a CIDR range or, by default, *. A new ACL may list several."`
	Type       string `json:"resource_type" doc:"TOPIC, GROUP, CLUSTER or TRANSACTIONAL_ID."`
	Pattern    string `json:"pattern_type" doc:"LITERAL, the default, or PREFIXED."`
	Resource   string `json:"resource" doc:"A name, a prefix or *. The cluster needs none. A new ACL may list topics."`
}

type aclRule struct {
	aclScope
	Operation string `json:"operation"`
	Warning   string `json:"warning,omitempty" doc:"Why the ACL probably matches nothing."`
}

type newACLs struct {
	aclScope
	Operations []string `json:"operations" doc:"One ACL is created for each."`
	trial
}

type changedACLs struct {
	ACLs []aclRule `json:"acls"`
	doubts
}

func rulesOf(bindings []acl.Binding) []aclRule {
	rules := make([]aclRule, len(bindings))
	for i, b := range bindings {
		scope := aclScope{b.Permission.String(), b.Principal, b.Host, b.Resource.String(), b.Type.String(), b.Name}
		rules[i] = aclRule{scope, acl.OperationName(b.Operation), acladmin.Warning(b)}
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
func (s aclScope) binding(operation string) acl.Binding {
	b := acl.Binding{Principal: s.Principal, Host: cmp.Or(s.Host, acl.Wildcard), Pattern: acl.Pattern{Name: s.Resource}}
	b.Permission, _ = kmsg.ParseACLPermissionType(cmp.Or(s.Permission, "ALLOW"))
	b.Resource, _ = kmsg.ParseACLResourceType(s.Type)
	b.Type, _ = kmsg.ParseACLResourcePatternType(cmp.Or(s.Pattern, "LITERAL"))
	b.Operation, _ = acl.ParseOperation(operation)
	if b.Resource == acl.Cluster {
		b.Name = cmp.Or(b.Name, acl.ClusterName)
	}
	return b
}

// bindings reads typed ACLs as korvet acls does.
func (n newACLs) bindings() (list []acl.Binding, warnings []string, _ error) {
	n.Host, n.Resource = units.Trim(n.Host), units.Trim(n.Resource)
	if len(n.Operations) == 0 {
		return nil, nil, invalid("choose at least one operation")
	}
	var typed []acl.Binding
	for _, operation := range n.Operations {
		if b := n.binding(operation); !slices.Contains(typed, b) {
			typed = append(typed, b)
		}
	}
	list, warnings, err := acladmin.Parse(typed)
	if err != nil {
		return nil, nil, invalid("%v", err)
	}
	return list, warnings, nil
}

type aclList struct {
	Enabled bool      `json:"enabled" doc:"If not, everyone may do everything."`
	ACLs    []aclRule `json:"acls"`
	// SuperUser is only set with the parameter user.
	SuperUser bool   `json:"super_user,omitempty" doc:"The user in the query may do everything, whatever the ACLs say."`
	Paging    paging `json:"paging"`
}

func listACLs(q *request) (_ *aclList, err error) {
	var all []acl.Binding
	if q.ACLs != nil {
		all, err = q.directory().ACLs(q.ctx, acl.Everything())
		if err != nil {
			return nil, err
		}
	}

	isSuperUser := false
	if name := useradmin.NameOf(q.query.Get("user")); name != "" {
		principal, err := useradmin.PrincipalOf(q.ctx, q.directory(), name)
		if err != nil {
			return nil, err
		}
		all = slices.DeleteFunc(all, func(b acl.Binding) bool { return !b.AppliesTo(principal) })
		isSuperUser = q.ACLs.IsSuperUser(principal)
	}

	all = slices.DeleteFunc(all, func(b acl.Binding) bool { return !q.matches(b.Principal) && !q.matches(b.Name) })
	page, paging, err := sortedPage(q, all, columns[acl.Binding]{
		"name":       func(b acl.Binding) sortKey { return sortKey{float64(b.Resource), b.Name} },
		"principal":  func(b acl.Binding) sortKey { return byText(b.Principal) },
		"permission": func(b acl.Binding) sortKey { return byText(b.Permission.String()) },
		"operation":  func(b acl.Binding) sortKey { return byText(acl.OperationName(b.Operation)) },
		"host":       func(b acl.Binding) sortKey { return byText(b.Host) },
	})
	return &aclList{q.ACLs != nil, rulesOf(page), isSuperUser, paging}, err
}

func createACLs(q *request, n newACLs) (changedACLs, error) {
	bindings, warnings, err := n.bindings()
	if err == nil && !n.ValidateOnly {
		bindings, err = acladmin.Create(q.ctx, q.kafka, bindings)
	}
	return changedACLs{rulesOf(bindings), doubts{warnings}}, err
}

// existingACL returns the ACL that the query names, and a filter for it alone.
func (q *request) existingACL() (acl.Binding, []acl.Filter, error) {
	get := q.query.Get
	scope := aclScope{get("permission"), get("principal"), get("host"), get("resource_type"), get("pattern_type"),
		get("resource")}
	b := scope.binding(get("operation"))
	if err := b.Validate(); err != nil {
		return b, nil, invalid("%v", err)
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
	if err == nil && !n.ValidateOnly && !slices.Contains(created.ACLs, rulesOf([]acl.Binding{old})[0]) {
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
	return changedACLs{ACLs: rulesOf(deleted)}, err
}

// operationChoice is an operation in a form, with the resource types that it applies to.
type operationChoice struct{ Name, Types string }

func operationChoices() (choices []operationChoice) {
	for _, t := range []acl.ResourceType{acl.Topic, acl.Group, acl.Cluster, acl.TransactionalID} {
		for _, op := range acl.OperationsOf(t) {
			name := acl.OperationName(op)
			i := slices.IndexFunc(choices, func(c operationChoice) bool { return c.Name == name })
			if i < 0 {
				i = len(choices)
				choices = append(choices, operationChoice{Name: name})
			}
			choices[i].Types += t.String() + " "
		}
	}
	return choices
}
