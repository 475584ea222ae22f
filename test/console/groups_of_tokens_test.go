package console

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestTheGroupsOfATokenCountOnEveryPort(t *testing.T) {
	issuer := securitytest.NewIssuer(t)
	p, admin := start(t, harness.Profile{Brokers: 2, FileTier: true, Args: withDuckDB(t, append(issuer.Settings(),
		"--korvet.broker.sasl.enabled", "--korvet.broker.sasl.mechanisms=OAUTHBEARER", "--korvet.broker.connections-max-reauth-ms=3s",
		"--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin")...)})
	admin.user = "admin"
	harness.CreateUser(t, p.Redis, admin.user, password)
	admin.await("GET /topics", `"topics"`)
	admin.createTableWith("orders", `{"city":"Rome"}`, `{"city":"Oslo"}`, `{"city":"Bern"}`)
	admin.createTableWith("news", `{"title":"Hello"}`)
	admin.allow("User:*", "READ", "news")
	admin.allow("Group:sales", "READ", "orders")
	admin.allow("User:app", "ALL", "totals")
	admin.expect(`POST /acls {"permission":"DENY","principal":"Group:guests","resource_type":"TOPIC","resource":"news","operations":["ALL"]}`, 200)

	tokenIn := func(groups ...string) string { return issuer.Token("app", map[string]any{"groups": groups}) }
	as := func(token string) visitor { return visitor{t, p.Brokers[1], "Authorization", "Bearer " + token} }
	sales, guest := as(tokenIn("sales")), as(tokenIn("guests", "sales"))
	sales.await("GET /api/v1/topics/orders/messages?from=beginning", 200, `"matched":3`)
	sales.await("GET /api/v1/topics/news", 200, "")
	guest.await("GET /api/v1/topics/news", 403, "")
	as(tokenIn()).await("GET /api/v1/topics/orders", 403, "")
	sales.await("GET /subjects/orders-value/versions", 404, "")
	as(tokenIn()).await("GET /subjects/orders-value/versions", 403, "")
	sales.servedFile("orders")(200)

	// Without its list of groups, a token would escape the denial.
	overage := issuer.Token("app", map[string]any{"_claim_names": map[string]any{"groups": "src1"}})
	as(overage).await("GET /api/v1/topics/news", 401, "")

	query := func(text string) string { return strings.Replace(postQuery(text), "/sql", "/api/v1/sql", 1) }
	const view = "CREATE MATERIALIZED VIEW totals AS SELECT city, count(*) n FROM orders GROUP BY 1"
	sales.await(query("SELECT count(*) FROM orders"), 200, `[["3"]]`)
	sales.await(query(view), 403, "allow User:app to read orders")

	// A client whose next token has other groups connects again by itself.
	var token atomic.Value
	token.Store(tokenIn("sales"))
	client := kadm.NewClient(kafka(t, p, kgo.SASL(oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		return oauth.Auth{Token: token.Load().(string)}, nil
	}))))
	awaitTopics(t, client, "news orders")
	token.Store(tokenIn("guests", "sales"))
	awaitTopics(t, client, "orders")
}
