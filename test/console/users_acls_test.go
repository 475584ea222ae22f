package console

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestAUsersACLsAreThoseThatApplyAndNoneIsInheritedUnasked(t *testing.T) {
	p, admin := start(t, harness.Profile{FileTier: true, Args: []string{
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin"}})
	admin.user = "admin"
	harness.CreateUser(t, p.Redis, admin.user, password)
	admin.await(`POST /users {"user":"ann","password":"x"}`, `"user":"ann"`)
	admin.allow("User:ann", "READ", "payroll")
	admin.allow("User:anna", "READ", "orders")
	admin.allow("User:*", "READ", "news")
	admin.expect(`POST /acls {"permission":"DENY","principal":"User:ann","resource_type":"TOPIC","resource":"secrets","operations":["ALL"]}`, 200)

	b := openBrowser(t, p.Brokers[0])
	b.visit("/users?q=ann")
	b.submit("#login", "user", "admin", "password", password)
	expectACLs := func(want string) {
		t.Helper()
		b.click("td a", "ACLs")
		b.see("#for-user", "These ACLs apply to ann")
		var topics []string
		for _, cell := range b.MustElements("tbody code") {
			topics = append(topics, cell.MustText())
		}
		if got := strings.Join(topics, " "); got != want {
			t.Errorf("ann's ACLs are about %q, want %q", got, want)
		}
		b.visit("/users?q=ann")
	}
	expectACLs("news payroll secrets")

	b.click("td button", "Delete")
	b.submit("#remove", "acls", "Keep them")
	b.see(".empty", "")
	b.click("header button", "Create user")
	b.submit("#create", "user", "ann", "password", "y", "repeated", "y")
	b.see("#create .error", `would inherit READ on TOPIC "payroll"`)
	admin.expect("GET /users?q=ann", 200, `"total":0`)
	b.submit("#create", "acls", "Delete them")
	expectACLs("news secrets")

	b.visit("/acls")
	b.click("header button", "Create ACL")
	b.MustElement("#acl [value=READ]").MustClick()
	b.submit("#acl", "principal", "group: Data Analysts", "resource", "orders")
	b.see("td", "Group:Data Analysts")
}
