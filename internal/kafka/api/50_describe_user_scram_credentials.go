package api

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/scramwire"
	"github.com/korvet-io/korvet/internal/security/users"
)

// DescribeUserScramCredentials (key 50), version 0 (KIP-554). A null or empty list asks for all users.

func (h *securityHandler) describeUserSCRAMCredentials(
	c *call, req *kmsg.DescribeUserSCRAMCredentialsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrDescribeUserSCRAMCredentialsResponse()
	all, err := h.users.List(c.ctx)
	if err != nil {
		h.failures.failed(c, "describe_user_scram_credentials", err)
		resp.ErrorCode, resp.ErrorMessage = errorCode(err), errorMessage(err)
		return resp
	}
	if len(req.Users) == 0 {
		for _, name := range slices.Sorted(maps.Keys(all)) {
			req.Users = append(req.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
		}
	}
	duplicates := repeated(req.Users, func(u *kmsg.DescribeUserSCRAMCredentialsRequestUser) string { return u.Name })
	reported := map[string]bool{}
	for _, u := range req.Users {
		if reported[u.Name] {
			continue
		}
		reported[u.Name] = true
		resp.Results = append(resp.Results, describeUser(u.Name, all[u.Name], duplicates[u.Name]))
	}
	return resp
}

func describeUser(
	name string, user *users.Description, duplicate bool,
) kmsg.DescribeUserSCRAMCredentialsResponseResult {
	r := kmsg.DescribeUserSCRAMCredentialsResponseResult{User: name}
	var err error
	switch {
	case duplicate:
		err = refuse(kerr.DuplicateResource,
			"Cannot describe SCRAM credentials for the same user twice in a single request: %s", name)
	case user == nil:
		err = refuse(kerr.ResourceNotFound, "Attempt to describe a user credential that does not exist: %s", name)
	default:
		scramwire.SetSignOn(&r, user.SignOn)
		for _, p := range user.Credentials {
			r.CredentialInfos = append(r.CredentialInfos, kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{
				Mechanism: int8(p.Mechanism), Iterations: p.Iterations,
			})
		}
	}
	r.ErrorCode, r.ErrorMessage = errorCode(err), errorMessage(err)
	return r
}
