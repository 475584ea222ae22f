package conformance

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const topicDenied = "TOPIC_AUTHORIZATION_FAILED"

func readTopic(t topic) kmsg.CreateACLsRequestCreation {
	return allow(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, t.name)
}

func TestRevocationReachesSessionsAndWaitingFetchesOnAnotherBroker(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two brokers")
	}
	t.Parallel()
	first := startOwnWithACLs(t)
	second := startAnother(t, first, append(aclSettings(), "--korvet.broker.id=2")...)
	second.user = first.user
	admin, remote := dial(t, first), dial(t, second)
	var subject topic
	admin.eventually("the first of two brokers leads a topic", func() bool {
		subject = admin.newTopic()
		m := admin.metadata(12, subject.name)
		return len(m.Brokers) == 2 && m.Topics[0].Partitions[0].Leader == 1
	})
	admin.must(subject, values("old"))
	user := admin.newUser("reader")
	inSession, polling := dial(t, user), dial(t, user)

	remote.grant("reader", readTopic(subject))
	session := fetchAt(0).request(subject)
	session.Version, session.SessionEpoch = 13, 0
	opened := ask[*kmsg.FetchResponse](inSession, session)
	if got := responseCode(inSession, opened); got != "OK" || opened.SessionID == 0 {
		t.Fatalf("right after the grant: %s, session %d", got, opened.SessionID)
	}
	poll := fetchAt(1).request(subject)
	poll.MinBytes, poll.MaxWaitMillis = 1, 60_000
	pollID := polling.send(poll)
	if !polling.silent() {
		t.Fatal("the fetch does not wait")
	}

	ask[*kmsg.DeleteACLsResponse](remote, deleteACLsOf("User:reader"))
	admin.must(subject, values("secret"))
	resp, err := polling.receive(poll, pollID)
	if err != nil || responseCode(polling, resp) != topicDenied || bytes.Contains(resp.AppendTo(nil), []byte("secret")) {
		t.Errorf("the waiting fetch got %+v, %v", resp, err)
	}
	session.SessionID, session.SessionEpoch, session.Topics = opened.SessionID, 1, nil
	if got := inSession.codeOf(session, 13); got != topicDenied {
		t.Errorf("the session got %s", got)
	}
}

func TestRequestsAreNotServedWhileACLsCannotBeConfirmed(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the ACLs to become stale")
	}
	t.Parallel()
	to := startOwnWithACLs(t)
	admin := dial(t, to)
	subject := admin.newTopic()
	user := admin.newUser("reader", readTopic(subject))
	lost, patient, req := dial(t, user), dial(t, user), metadataRequest(12, subject.name)

	// Only the ACLs become unreachable, as when their shard is down.
	to.own.Redis.Do("ACL", "SETUSER", "default", "resetkeys", "~korvet:[^a]*")
	got := "OK"
	lost.eventually("requests are no longer served", func() bool { got = lost.codeOf(req, 12); return got != "OK" })
	if _, ready := to.own.Get("/readyz"); got != "closed" || admin.codeOf(req, 12) != "OK" || !strings.Contains(ready, "ACLs cannot be loaded") {
		t.Errorf("the user got %s, the super user %s, /readyz %q", got, admin.codeOf(req, 12), ready)
	}
	to.own.Redis.Do("ACL", "SETUSER", "default", "allkeys")
	if got := patient.codeOf(req, 12); got != "OK" {
		t.Errorf("afterwards: %s", got)
	}
}

func TestRegexSubscriptionGetsOnlyVisibleTopics(t *testing.T) {
	t.Parallel()
	to, _ := startWithACLs(t)
	admin := dial(t, to)
	visible, hidden, group := admin.newTopicOf(2), admin.newTopicOf(3), admin.newGroup()
	user := admin.newUser(newName(), readTopic(visible), allow(kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, group))
	m := dial(t, user).consumerOf(group, visible)
	req := m.joinRequest()
	req.SubscribedTopicNames, req.SubscribedTopicRegex = nil, kmsg.StringPtr(visible.name+"|"+hidden.name)
	m.beatAs(req)
	m.eventually("partitions are assigned", func() bool { m.beatAs(m.beatRequest()); return len(m.owned) > 0 })
	if len(m.owned) != 2 {
		t.Errorf("assigned partitions %v, want the two of the visible topic", m.owned)
	}
}

func TestHTTPRoutesFollowTheACLs(t *testing.T) {
	t.Parallel()
	to := startOwnWithACLs(t, "--korvet.storage.remote.path=file://"+t.TempDir(), "--korvet.http.pprof=true")
	admin := dial(t, to)
	admin.create("shop.orders", 1, "remote.storage.enable=true")
	admin.create("wages", 1, "remote.storage.enable=true")
	admin.newUser("reader", readTopic(topic{name: "shop.orders"}), readTopic(topic{name: "planned"}))
	admin.newUser("cleaner", allow(kmsg.ACLOperationDelete, kmsg.ACLResourceTypeTopic, "shop.orders"))
	admin.newUser("namesake", readTopic(topic{name: "shop_orders"}))
	admin.newUser("monitor", allow(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, "kafka-cluster"))
	const tables, transaction = "/iceberg/v1/namespaces/korvet/tables", "/iceberg/v1/transactions/commit"
	const live = "/iceberg/v1/namespaces/korvet_live/tables"
	for _, c := range []struct {
		user, method, path string
		status             int
		contains           string
	}{
		{"reader", "GET", tables, 200, `[{"namespace":["korvet"],"name":"shop_orders"}]`},
		{"cleaner", "GET", tables, 200, `"identifiers":[]`},
		{"reader", "GET", tables + "/shop_orders", 200, "metadata-location"},
		{"namesake", "GET", tables + "/shop_orders", 404, "NoSuchTableException"},
		{"cleaner", "GET", tables + "/shop_orders", 403, "needs READ"},
		{"reader", "GET", tables + "/WAGES", 404, "NoSuchTableException"},
		{"reader", "HEAD", tables + "/wages", 404, ""},
		{"reader", "GET", tables + "/missing", 404, "NoSuchTableException"},
		{"reader", "GET", tables + "/planned", 404, "NoSuchTableException"},
		{"reader", "GET", live, 200, `[{"namespace":["korvet_live"],"name":"shop_orders"}]`},
		{"reader", "GET", live + "/shop_orders", 200, "metadata-location"},
		{"namesake", "GET", live + "/shop_orders", 404, "NoSuchTableException"},
		{"reader", "HEAD", live + "/wages", 404, ""},
		{"reader", "GET", live + "/missing", 404, "NoSuchTableException"},
		{"cleaner", "POST", live + "/shop_orders", 403, "read-only"},
		{"reader", "POST", tables + "/shop_orders", 403, "needs DELETE"},
		{"reader", "POST", transaction, 403, "needs DELETE"},
		{"cleaner", "POST", tables + "/shop_orders", 200, "metadata-location"},
		{"cleaner", "POST", transaction, 204, ""},
		{"reader", "GET", "/metrics", 403, "needs DESCRIBE"},
		{"monitor", "GET", "/metrics", 200, `korvet_authorization_denied_total{operation="DELETE",resource_type="TOPIC"} 2`},
		{"monitor", "GET", "/debug/pprof/heap", 403, "needs ALTER"},
		{"admin", "GET", "/debug/pprof/heap", 200, ""},
	} {
		if status, body := askHTTP(t, to, c.user, c.method, c.path); status != c.status || !strings.Contains(body, c.contains) {
			t.Errorf("%+v: got %d, %.300s", c, status, body)
		}
	}

	for _, request := range [][2]string{{"GET", tables}, {"GET", live}, {"POST", tables}} {
		_, hidden := askHTTP(t, to, "reader", request[0], request[1]+"/wages")
		_, missing := askHTTP(t, to, "reader", request[0], request[1]+"/bonus")
		if strings.ReplaceAll(hidden, "wages", "bonus") != missing {
			t.Errorf("%s reveals a table: %s, but %s", request, hidden, missing)
		}
	}
}

// askHTTP sends a request as a user. Its body is an empty commit to shop_orders, valid on both routes for commits.
func askHTTP(t *testing.T, to *target, user, method, path string) (status int, body string) {
	const commit = `{"table-changes":[{"identifier":{"namespace":["korvet"],"name":"shop_orders"}}]}`
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+to.own.HTTPAddr+path, strings.NewReader(commit))
	if err != nil {
		t.Fatal(err)
	}
	req.SetBasicAuth(user, password)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(raw)
}
