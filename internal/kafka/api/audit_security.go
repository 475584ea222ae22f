package api

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/audit"
)

// This file has the audit entries of ACLs, quotas and users.

func createdACLs(c *call, req *kmsg.CreateACLsRequest, resp *kmsg.CreateACLsResponse) {
	for i, in := range req.Creations {
		b := acl.Binding{
			Pattern:   acl.Pattern{Resource: in.ResourceType, Type: in.ResourcePatternType, Name: in.ResourceName},
			Principal: in.Principal, Host: in.Host, Operation: in.Operation, Permission: in.PermissionType,
		}
		c.record(c.aclChange("create", b), resp.Results[i].ErrorCode)
	}
}

// deletedACLs records the ACLs that the filters have matched. A filter without a match has changed nothing.
func deletedACLs(c *call, _ *kmsg.DeleteACLsRequest, resp *kmsg.DeleteACLsResponse) {
	recorded := map[acl.Binding]bool{}
	for _, result := range resp.Results {
		if result.ErrorCode != 0 {
			c.record(c.change("delete", "acl", ""), result.ErrorCode)
		}

		for _, m := range result.MatchingACLs {
			b := acl.Binding{
				Pattern:   acl.Pattern{Resource: m.ResourceType, Type: m.ResourcePatternType, Name: m.ResourceName},
				Principal: m.Principal, Host: m.Host, Operation: m.Operation, Permission: m.PermissionType,
			}
			if !recorded[b] {
				recorded[b] = true
				c.record(c.aclChange("delete", b), m.ErrorCode)
			}
		}
	}
}

func (c *call) aclChange(action string, b acl.Binding) audit.Entry {
	return c.change(action, "acl", fmt.Sprintf("%s:%s:%s", b.Resource, b.Type, b.Name)).WithAll(map[string]string{
		"principal": b.Principal, "host": b.Host, "operation": acl.OperationName(b.Operation),
		"permission": b.Permission.String(),
	})
}

func alteredQuotas(c *call, req *kmsg.AlterClientQuotasRequest, resp *kmsg.AlterClientQuotasResponse) {
	if req.ValidateOnly {
		return
	}

	for i, in := range req.Entries {
		var entity []string
		for _, part := range in.Entity {
			name := "<default>"
			if part.Name != nil {
				name = *part.Name
			}
			entity = append(entity, part.Type+":"+name)
		}

		var limits []settingChange
		for _, op := range in.Ops {
			limit := settingChange{name: op.Key, value: new(strconv.FormatFloat(op.Value, 'f', -1, 64))}
			if op.Remove {
				limit.op = kmsg.IncrementalAlterConfigOpDelete
			}
			limits = append(limits, limit)
		}

		code := resp.Entries[i].ErrorCode
		c.record(withSettings(c.change("alter", "quota", strings.Join(entity, ",")), limits, code), code)
	}
}

func alteredCredentials(c *call, req *kmsg.AlterUserSCRAMCredentialsRequest, resp *kmsg.AlterUserSCRAMCredentialsResponse) {
	codes := map[string]int16{}
	for _, result := range resp.Results {
		codes[result.User] = result.ErrorCode
	}

	for _, change := range scramChanges(req) {
		action := "set-password"
		if change.Delete {
			action = "delete-password"
		}
		c.record(c.change(action, "user", change.User).With("mechanism", change.Mechanism.String()), codes[change.User])
	}
}
