package api

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/security/acl"
)

func TestEveryRouteDeclaresItsAuthorization(t *testing.T) {
	for key, r := range declaredRoutes() {
		if !r.needs.declared() {
			t.Errorf("%s declares no authorization", r.name)
		}
		if len(r.needs.admin) == 0 {
			continue
		}
		denyAdmin(&call{req: &server.Request{}}, kmsg.RequestForKey(key), kerr.ClusterAuthorizationFailed,
			func(_ server.Response, err error) {
				if err != nil {
					t.Errorf("%s has no response for a denial", r.name)
				}
			})
	}
}

func TestRouteWithoutAuthorizationIsNotServed(t *testing.T) {
	b, req := newBroker(t, nil), kmsg.NewPtrListPartitionReassignmentsRequest()
	b.api.routes[req.Key()].needs = needs{}
	if a := b.await(b.startRequest(req, 0)); a.err == nil {
		t.Errorf("served with %x", a.body)
	}
}

// describeNeeds is a route's declaration for the protocol page.
func describeNeeds(n needs) string {
	var words, onCluster []string
	for _, op := range append(slices.Clone(n.admin), n.cluster) {
		if op != 0 {
			onCluster = append(onCluster, op.String())
		}
	}
	for i, op := range []acl.Operation{n.group, n.topic, n.txn} {
		if op != 0 {
			words = append(words, op.String()+" on "+[]string{"group", "topic", "transactional id"}[i])
		}
	}
	if len(onCluster) > 0 {
		words = append(words, strings.Join(onCluster, " or ")+" on cluster")
	}
	return cmp.Or(strings.Join(words, ", "), "none")
}
