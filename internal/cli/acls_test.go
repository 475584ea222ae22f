package cli

import (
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
