package api

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/scramwire"
	"github.com/korvet-io/korvet/internal/security/users"
)

// AlterUserScramCredentials (key 51), version 0 (KIP-554). As in Kafka, a request may name a user only once.

func (h *securityHandler) alterUserSCRAMCredentials(c *call, req *kmsg.AlterUserSCRAMCredentialsRequest) kmsg.Response {
	changes := scramChanges(req)
	var order []string
	outcome := map[string]error{}
	for _, change := range changes {
		if _, seen := outcome[change.User]; seen {
			outcome[change.User] = refuse(kerr.DuplicateResource,
				"A user credential cannot be altered twice in the same request")
			continue
		}
		order = append(order, change.User)
		outcome[change.User] = checkSCRAMChange(&change)
	}
	h.storeSCRAMChanges(c, slices.DeleteFunc(changes, func(change users.Change) bool {
		return outcome[change.User] != nil
	}), outcome)
	resp := kmsg.NewPtrAlterUserSCRAMCredentialsResponse()
	for _, user := range order {
		resp.Results = append(resp.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{
			User: user, ErrorCode: errorCode(outcome[user]), ErrorMessage: errorMessage(outcome[user]),
		})
	}
	return resp
}

func scramChanges(req *kmsg.AlterUserSCRAMCredentialsRequest) (changes []users.Change) {
	for _, d := range req.Deletions {
		changes = append(changes, users.Change{
			User: d.Name, Parameters: users.Parameters{Mechanism: users.Mechanism(d.Mechanism)}, Delete: true,
		})
	}
	for _, u := range req.Upsertions {
		parameters := users.Parameters{Mechanism: users.Mechanism(u.Mechanism), Iterations: u.Iterations}
		changes = append(changes, users.Change{
			User: u.Name, Parameters: parameters, Salt: u.Salt, SaltedPassword: u.SaltedPassword, SaltedPrepared: scramwire.Prepared(&u),
		})
	}
	return changes
}

// checkSCRAMChange applies Kafka's checks, with its messages. The store has further ones.
func checkSCRAMChange(c *users.Change) error {
	switch {
	case c.User == "":
		return refuse(kerr.UnacceptableCredential, "Username must not be empty")
	case !c.Mechanism.Valid():
		return refuse(kerr.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
	case !c.Delete && c.Iterations < users.MinIterations:
		return refuse(kerr.UnacceptableCredential, "Too few iterations")
	case c.Iterations > users.MaxIterations:
		return refuse(kerr.UnacceptableCredential, "Too many iterations")
	}
	return nil
}

// storeSCRAMChanges records each failure in outcome.
func (h *securityHandler) storeSCRAMChanges(c *call, changes []users.Change, outcome map[string]error) {
	rejected, err := h.users.Apply(c.ctx, changes)
	if err != nil {
		h.failures.failed(c, "alter_user_scram_credentials", err)
	}
	added := false
	for _, change := range changes {
		switch reason := rejected[change.User]; {
		case err != nil:
			outcome[change.User] = err
		case errors.Is(reason, users.ErrNotFound):
			outcome[change.User] = refuse(kerr.ResourceNotFound,
				"Attempt to delete a user credential that does not exist")
		case reason != nil:
			outcome[change.User] = refuse(kerr.UnacceptableCredential, "%v", reason)
		default:
			added = added || !change.Delete
			c.log().Info("changed a credential", "user", change.User, "mechanism", change.Mechanism.String(),
				"deleted", change.Delete, "by", c.req.Conn.Caller.Principal.String())
		}
	}
	if added && len(h.cluster.Nodes()) > 1 {
		h.users.AwaitPropagation(c.ctx)
	}
}
