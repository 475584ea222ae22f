package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func runACLs(command string) (code int, output string) {
	var out strings.Builder
	code = Run(strings.Fields("acls "+command), nil, strings.NewReader(""), &out, &out)
	return code, strings.Join(strings.Fields(out.String()), " ")
}

func TestACLsAreAddedListedAndRemoved(t *testing.T) {
	s, _ := startShell(t, "--korvet.redis.uri="+redistest.Start(t).URI(), "--korvet.broker.acl.enabled=true",
		"--korvet.broker.super-users=User:ANONYMOUS")
	const (
		head   = "RESOURCE PATTERN NAME PRINCIPAL HOST OPERATION PERMISSION"
		topic  = " TOPIC LITERAL orders User:a * READ ALLOW TOPIC LITERAL orders User:a * DESCRIBE ALLOW"
		group  = " GROUP LITERAL g User:a * READ ALLOW"
		denial = " TOPIC PREFIXED ord User:CN=b,O=c 10.0.0.0/8 ALL DENY"
	)
	for _, step := range [][2]string{
		{"list --json", "[]"},
		{"add --allow-principal User:a --consumer --topic orders --group g", "Added: " + head + topic + group},
		{"--add --deny-principal User:CN=b,O=c --deny-host 10.0.0.0/8 --topic ord --resource-pattern-type prefixed",
			"Added: " + head + denial},
		{"list --topic orders", head + topic},
		{"list --topic orders --resource-pattern-type match", head + denial + topic},
		{"list --principal User:a", head + topic + group},
		{"remove --allow-principal User:a --operation write --topic orders", "No ACLs match."},
		{"remove --allow-principal User:a --operation Read,describe --topic orders", "Removed: " + head + topic},
		{"remove --topic ord --resource-pattern-type any --force", "Removed: " + head + denial},
		{"--list --json", `[ { "resource_type": "GROUP", "pattern_type": "LITERAL", "name": "g", "principal": "User:a", "host": "*", "operation": "READ", "permission": "ALLOW" } ]`},
	} {
		if strings.HasPrefix(step[0], "remove") {
			step[1] = "korvet: acting on cluster " + s.address + " " + step[1]
		}
		if code, got := runACLs(step[0] + " --bootstrap-server " + s.address); code != 0 || got != step[1] {
			t.Errorf("%s: exit %d\n got %s\nwant %s", step[0], code, got, step[1])
		}
	}
}

func TestANewUserInheritsNoRightsUnasked(t *testing.T) {
	redis := redistest.Start(t).URI()
	s, _ := startShell(t, "--korvet.redis.uri="+redis, "--korvet.broker.acl.enabled=true", "--korvet.broker.super-users=User:ANONYMOUS")
	broker := " --bootstrap-server " + s.address
	expectRights := func(want string) {
		t.Helper()
		_, listed := runACLs("list --user ann" + broker)
		if got := strings.Join(regexp.MustCompile(`t-\w+`).FindAllString(listed, -1), " "); got != want {
			t.Errorf("ann's ACLs are about %q, want %q: %s", got, want, listed)
		}
	}
	for _, rule := range []string{"allow-principal User:anna --topic t-anna", "allow-principal User:* --topic t-all",
		"allow-principal Group:ann --topic t-group", "deny-principal User:ann --topic t-denied"} {
		shell{t: t}.expect("", "acls add --"+rule+broker, exitOK)
	}

	for _, where := range []string{broker, " --redis-uri " + redis} {
		run := func(command string, code int, output ...string) {
			t.Helper()
			shell{t: t}.expect("a-password", "users "+command+where, code, output...)
		}
		run("create ann --password-stdin", exitOK)
		runACLs("add --allow-principal User:ann --operation read --topic t-own" + broker)
		run("delete ann", exitOK)
		expectRights("t-all t-denied t-own")

		run("create ann --password-stdin", exitError, `would inherit READ on TOPIC "t-own": add --acls keep or --acls delete`)
		shell{t: t}.expect("", "users create-app ann --read t-app"+broker, exitError, "would inherit")
		run("create ann --password-stdin --acls keep", exitOK)
		expectRights("t-all t-denied t-own")
		run("delete ann --acls delete", exitOK)
		expectRights("t-all t-denied")
	}
}

func TestACLsRejectsInvalidCommands(t *testing.T) {
	const add = "add --allow-principal User:a "
	for command, want := range map[string]string{
		"add --list":       "one of add, remove and list",
		"grant":            "unknown action",
		"remove --topic t": "--force",
		"remove --force":   "name a resource",
		"remove --force --topic t --principal User:a": "--principal is for list",
		"add --topic t":                                 "name a principal",
		"add --topic t --allow-principal user:a":        "User:name",
		add + "--topic t*":                              "prefixed",
		add + "--topic t --operation=":                  "--operation is empty",
		add + "--topic t --allow-host=":                 "not an IP address",
		add + "--topic t --allow-host db":               "not an IP address",
		add + "--topic t --deny-host ::1":               "needs --deny-principal",
		add + "--topic t --consumer":                    "--group",
		add + "--group g --operation write":             "not an operation on a GROUP",
		add + "--topic t --resource-pattern-type match": "LITERAL or PREFIXED",
	} {
		if code, got := runACLs(command + " --bootstrap-server 127.0.0.1:" + freePort(t)); code != 2 ||
			!strings.Contains(got, want) {
			t.Errorf("%s: exit %d, %q, want exit 2 and %q", command, code, got, want)
		}
	}
}
