package console

import "slices"

// adminRoutes are those for brokers, losses, transactions, users, ACLs and quotas. list has the parameters of a list.
func adminRoutes(list []param) []route {
	user := []param{{"name", "string", "The user's name if the path has `-`, for names such as `..`."}}
	return []route{
		{"GET", "/brokers", "listBrokers", "List the running brokers", returning(listBrokers),
			sortable(list[1:], "name (the id), address, version, partitions, in, out or latency")},
		{"GET", "/brokers/{broker}", "getBroker", "A broker and its settings, with secrets masked", returning(getBroker),
			[]param{{"q", "string", "Text that a setting's name or description must contain, in any case."}}},
		{"DELETE", "/cluster/losses", "acknowledgeLosses", "End the reports of losses", returning(acknowledgeLosses),
			[]param{{"until", "integer", "The `time_ms` of the newest loss to acknowledge. It is required."}}},
		{"GET", "/transactions", "listTransactions", "List open transactions, oldest first",
			returning(listTransactions), sortable(list, "id, state, age or timeout")},
		{"GET", "/users", "listUsers", "List users", returning(listUsers), sortable(list, "name")},
		{"POST", "/users", "createUser", "Create a user for both SCRAM mechanisms", accepting(createUser), nil},
		{"PUT", "/users/{user}", "setPassword", "Replace a user's password", accepting(setPassword), user},
		{"DELETE", "/users/{user}", "deleteUser", "Delete a user; its quotas stay", returning(deleteUser), slices.Concat(user, []param{
			{"acls", "string", "keep or delete those that allow it something. They stay by default, but a user of the provider needs a choice."}})},
		{"GET", "/account", "getAccount", "The caller's name, groups and personal passwords", returning(getAccount), nil},
		{"POST", "/account/passwords", "createPassword", "Create a personal password; needs a session", accepting(createPassword), nil},
		{"DELETE", "/account/passwords/{id}", "revokePassword", "Revoke a personal password; needs a session", returning(revokePassword), nil},
		{"GET", "/acls", "listACLs", "List ACLs; `q` matches principals and resources", returning(listACLs),
			append(sortable(list, "name (the resource), principal, permission, operation or host"),
				param{"user", "string", "Only the ACLs that apply to this user: its own, its groups' and those of User:*."})},
		{"POST", "/acls", "createACLs", "Create ACLs", accepting(createACLs), nil},
		{"PUT", "/acls", "replaceACL", "Create ACLs, then delete the one in the query", accepting(replaceACL), aclParams()},
		{"DELETE", "/acls", "deleteACL", "Delete an ACL", returning(deleteACL), aclParams()},
		{"GET", "/acls/check", "checkAccess", "Whether a user may perform an operation, and by which ACLs",
			returning(checkAccess), accessParams()},
		{"GET", "/quotas", "listQuotas", "List quotas", returning(listQuotas),
			sortable(list, "name (the user), client, produce, consume or request")},
		{"PATCH", "/quotas", "alterQuota", "Set limits; null removes one", accepting(alterQuota), quotaParams()},
		{"DELETE", "/quotas", "deleteQuota", "Remove all limits of a quota", returning(deleteQuota), quotaParams()},
	}
}

// trial is part of a request that names users, clients or resources. The forms use it to ask before they save.
type trial struct {
	ValidateOnly bool `json:"validate_only" doc:"Only parse and check the request, and change nothing."`
}

// doubts is part of the response to such a request.
type doubts struct {
	Warnings []string `json:"warnings,omitempty" doc:"Names that are valid, but probably not what was meant."`
}
