package useradmin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/kafka/scramwire"
	"github.com/korvet-io/korvet/internal/security/users"
)

// Broker is a Directory that uses Kafka's protocol (KIP-554).
type Broker struct{ Client kmsg.Requestor }

// List implements Directory.
func (b Broker) List(ctx context.Context) (map[string][]users.Parameters, error) {
	resp, err := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, b.Client)
	if err != nil {
		return nil, err
	}
	all := map[string][]users.Parameters{}
	for _, r := range resp.Results {
		for _, c := range r.CredentialInfos {
			all[r.User] = append(all[r.User],
				users.Parameters{Mechanism: users.Mechanism(c.Mechanism), Iterations: c.Iterations})
		}
	}
	return all, kafkaadmin.ResponseError(resp.ErrorCode, resp.ErrorMessage)
}

// Apply implements Directory. It sends one request for each change, because a request may name a user only once, and
// stops at the first rejection.
func (b Broker) Apply(ctx context.Context, changes []users.Change) (map[string]error, error) {
	for _, c := range changes {
		req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		if c.Delete {
			req.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: c.User,
				Mechanism: int8(c.Mechanism)}}
		} else {
			req.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
				{Name: c.User, Mechanism: int8(c.Mechanism), Iterations: c.Iterations, Salt: c.Salt,
					SaltedPassword: c.SaltedPassword},
			}
			scramwire.SetPrepared(&req.Upsertions[0], c.SaltedPrepared)
		}
		resp, err := req.RequestWith(ctx, b.Client)
		if err != nil {
			return nil, err
		}
		for _, r := range resp.Results {
			if err := kafkaadmin.ResponseError(r.ErrorCode, r.ErrorMessage); err != nil {
				return map[string]error{c.User: err}, nil
			}
		}
	}
	return nil, nil
}
