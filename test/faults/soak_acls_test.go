package faults

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/test/harness"
)

const anonymous = "User:ANONYMOUS"

// grantAccess stores the ACLs on which all workloads depend. It uses a further broker, the only one with a super user.
func (s *peerSoak) grantAccess(args []string) {
	own := []string{fmt.Sprint("--korvet.broker.id=", peerCount), "--korvet.broker.super-users=" + anonymous}
	b := harness.Start(s.t, harness.Options{
		DataDir: s.t.TempDir(), Args: slices.Concat(own, s.peers.Settings, args), Env: []string{"NO_PROXY=*"},
	})
	defer b.Stop()

	broker := s.connectTo(b.Addr)
	s.must(createACL(s.t.Context(), broker, acl.Allow, acl.Cluster, acl.ClusterName))
	for _, resource := range []acl.ResourceType{acl.Topic, acl.Group, acl.TransactionalID} {
		s.must(createACL(s.t.Context(), broker, acl.Allow, resource, acl.Wildcard))
	}
}

func forbiddenTopic(n int) string { return fmt.Sprint("forbidden-", n) }

// startDenials denies access to one more topic for each entry. Its value is the error code that Metadata has for it.
func (s *soak) startDenials() *register {
	brokers := s.eachBroker()
	current := 0
	write := func(ctx context.Context, n int) (int, error) {
		err := createACL(ctx, brokers[current], acl.Deny, acl.Topic, forbiddenTopic(n))
		if err != nil {
			current = (current + 1) % len(brokers)
		}
		return int(kerr.TopicAuthorizationFailed.Code), err
	}

	read := func(ctx context.Context, broker, entries int) (map[int]int, error) {
		codes := map[int]int{}
		for n := range entries {
			request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(forbiddenTopic(n))}}}
			response, err := request.RequestWith(ctx, brokers[broker])
			if err != nil {
				return nil, err
			}
			codes[n] = int(response.Topics[0].ErrorCode)
		}
		return codes, nil
	}
	return s.startRegister(&register{name: "ACLs", write: write, read: read})
}

func createACL(ctx context.Context, broker *kgo.Broker, p acl.Permission, resource acl.ResourceType, name string) error {
	request := kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: resource, ResourceName: name, ResourcePatternType: acl.Literal,
		Principal: anonymous, Host: acl.Wildcard, Operation: acl.All, PermissionType: p,
	}}}
	response, err := request.RequestWith(ctx, broker)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Results[0].ErrorCode)
}
