package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// missingRights names what the target would deny to a later step. It changes nothing.
func (m *Move) missingRights(ctx context.Context, groups []Group) (problems []string, _ error) {
	lack := func(operation kmsg.ACLOperation, resource string) {
		problems = append(problems, fmt.Sprintf("the target's user lacks %s on %s: grant it with `korvet acls add`",
			operation, resource))
	}
	lacking, err := m.lackingOnTopics(ctx)
	if err != nil {
		return nil, err
	}
	for _, operation := range topicOperations {
		if topics := lacking[operation]; len(topics) > 0 {
			lack(operation, "the topics "+strings.Join(topics, ", "))
		}
	}
	for _, g := range groups {
		// Like a commit, a heartbeat needs READ, and that of no member has no effect.
		resp, err := (&kmsg.HeartbeatRequest{Group: g.Name, Generation: -1}).RequestWith(ctx, m.o.To.Client)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if errors.Is(err, kerr.GroupAuthorizationFailed) {
			lack(kadm.OpRead, "group "+g.Name)
		}
	}
	if m.o.ACLs {
		resp, err := (&kmsg.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true, EndpointType: 1}).
			RequestWith(ctx, m.o.To.Client)
		if err != nil {
			return nil, fmt.Errorf("describe the target: %w", err)
		}
		if !allows(resp.ClusterAuthorizedOperations, kadm.OpAlter) {
			lack(kadm.OpAlter, "the cluster, which --acls needs")
		}
	}
	return problems, nil
}

var topicOperations = []kmsg.ACLOperation{kadm.OpRead, kadm.OpWrite, kadm.OpAlter, kadm.OpDelete, kadm.OpAlterConfigs}

func allows(operations int32, operation kmsg.ACLOperation) bool {
	return operations&(1<<operation) != 0
}

// lackingOnTopics returns the topics for which each operation is denied. A broker lists the operations only of topics
// that exist. For the others, it tells a denial from an unknown topic in requests that only validate.
func (m *Move) lackingOnTopics(ctx context.Context) (map[kmsg.ACLOperation][]string, error) {
	lacking := map[kmsg.ACLOperation][]string{}
	resp, err := (&kmsg.MetadataRequest{IncludeTopicAuthorizedOperations: true}).RequestWith(ctx, m.o.To.Client)
	if err != nil {
		return nil, fmt.Errorf("list the topics of the target: %w", err)
	}
	for _, described := range resp.Topics {
		t := m.topics[pointer.OrZero(described.Topic)]
		if t == nil || t.state() != Mirroring || described.ErrorCode != 0 {
			continue
		}
		for _, operation := range topicOperations {
			if !allows(described.AuthorizedOperations, operation) {
				lacking[operation] = append(lacking[operation], t.name)
			}
		}
	}
	for topics := range slices.Chunk(names(m.sorted(NotStarted)), migrate.TopicsPerRequest) {
		altered, alterErr := m.o.To.Admin.ValidateAlterTopicConfigs(ctx, nil, topics...)
		grown, growErr := m.o.To.Admin.ValidateUpdatePartitions(ctx, 1, topics...)
		if err := errors.Join(alterErr, growErr); err != nil {
			return nil, fmt.Errorf("check the rights at the target: %w", err)
		}
		for _, one := range altered {
			if kafkaadmin.IsDenied(one.Err) {
				lacking[kadm.OpAlterConfigs] = append(lacking[kadm.OpAlterConfigs], one.Name)
			}
			if kafkaadmin.IsDenied(grown[one.Name].Err) {
				lacking[kadm.OpAlter] = append(lacking[kadm.OpAlter], one.Name)
			}
		}
	}
	return lacking, nil
}
