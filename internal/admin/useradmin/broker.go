package useradmin

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/acladmin"
	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/kafka/scramwire"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/users"
)

// Broker is a Directory that uses Kafka's protocol (KIP-554).
type Broker struct{ Client kmsg.Requestor }

// List implements Directory.
func (b Broker) List(ctx context.Context) (map[string]*users.Description, error) {
	resp, err := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, b.Client)
	if err != nil {
		return nil, err
	}

	all := map[string]*users.Description{}
	for _, r := range resp.Results {
		signOn, err := scramwire.SignOn(&r)
		if err != nil {
			return nil, err
		}
		d := &users.Description{SignOn: signOn}
		for _, c := range r.CredentialInfos {
			d.Credentials = append(d.Credentials, users.Parameters{Mechanism: users.Mechanism(c.Mechanism), Iterations: c.Iterations})
		}
		all[r.User] = d
	}
	return all, kafkaadmin.ResponseError(resp.ErrorCode, resp.ErrorMessage)
}

// ACLs implements Directory.
func (b Broker) ACLs(ctx context.Context, f acl.Filter) ([]acl.Binding, error) {
	found, err := acladmin.List(ctx, b.Client, []acl.Filter{f})
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil, nil
	}
	return found, err
}

// DeleteACLs implements Directory.
func (b Broker) DeleteACLs(ctx context.Context, f acl.Filter) error {
	_, err := acladmin.Delete(ctx, b.Client, []acl.Filter{f})
	return err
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
