package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/text/encoding/unicode"

	"github.com/korvet-io/korvet/internal/admin/acladmin"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/securitytest"
)

// runArgs runs a command whose arguments may contain spaces, without an environment. It joins both outputs by spaces.
func runArgs(args ...string) (code int, output string) {
	var out strings.Builder
	code = Run(args, nil, strings.NewReader(""), &out, &out)
	return code, strings.Join(strings.Fields(out.String()), " ")
}

func expectArgs(t *testing.T, wantCode int, want string, args ...string) {
	t.Helper()
	if code, got := runArgs(args...); code != wantCode || !strings.Contains(got, want) {
		t.Errorf("%q: exit %d and %q, want exit %d and %q", args, code, got, wantCode, want)
	}
}

func utf16File(t *testing.T, text string) string {
	t.Helper()
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	return securitytest.WriteFile(t, wide)
}

func (s shell) client(options ...kgo.Opt) *kgo.Client {
	s.t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.address))...)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(client.Close)
	return client
}

func TestACLFlagsTakeListsAndPadding(t *testing.T) {
	t.Parallel()
	s, _ := startShell(t, "--korvet.redis.uri="+redistest.Start(t).URI(), "--korvet.broker.acl.enabled=true",
		"--korvet.broker.super-users=User:ops, User: ANONYMOUS")
	acls := func(want string, args ...string) {
		t.Helper()
		expectArgs(t, exitOK, want, append([]string{"acls", "-b", s.address}, args...)...)
	}
	const both = "PERMISSION TOPIC LITERAL t User:a * ALL DENY TOPIC LITERAL t User:b * ALL DENY"
	for _, list := range []string{"User:a,User:b", "User: a; User:b\u00a0", "User:a User:b"} {
		acls(both, "add", "--deny-principal", list, "--topic", " t")
		acls(both, "list", "--principal", list)
		acls(both, "remove", "--deny-principal", list, "--topic", "t\u200b")
	}
	acls("::1 READ DENY TOPIC LITERAL u User:a ::2",
		"add", "--deny-principal", "User:a", "--deny-host", "::1, ::2", "--topic", "t;u", "--operation", " read")
	acls(`warning: principal "User:a,b" is one name`, "add", "--deny-principal", "User:a,b", "--topic", "t")
	acls(`warning: GROUP "g,h" is one name`, "add", "--deny-principal", "User:a", "--group", "g,h")
	acls("is not a wildcard", "add", "--deny-principal", "User:a", "--group", "g*")

	// The useless ACL of another tool can be removed without its replacement.
	useless := acl.Binding{Principal: "User: c", Host: "*", Operation: acl.All, Permission: kmsg.ACLPermissionTypeDeny}
	useless.Pattern = acl.Pattern{Resource: acl.Topic, Type: acl.Literal, Name: "v"}
	if _, err := acladmin.Create(t.Context(), s.client(), []acl.Binding{useless}); err != nil {
		t.Fatal(err)
	}
	acls("User:c", "add", "--deny-principal", "User:c", "--topic", "v")
	acls("User: c", "remove", "--deny-principal", "User: c", "--topic", "v")
	acls("PERMISSION TOPIC LITERAL v User:c *", "list", "--topic", "v")
}

func TestCommandConfigNamesTheBrokers(t *testing.T) {
	t.Parallel()
	s, _ := startShell(t, "--korvet.redis.uri="+redistest.Start(t).URI())
	closed := "127.0.0.1:" + freePort(t)
	resolve := func(file string) *connection.Flags {
		f := new(connection.Flags)
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		f.Define(flags)
		if err := flags.Set("command-config", file); err != nil {
			t.Fatal(err)
		}
		f.Bootstrap = closed
		f.Invalid = f.Resolve(&process.Env{}, func(string) bool { return false })
		return f
	}
	padded := utf16File(t, "\u00a0bootstrap.servers = "+s.address+"\u00a0\r\n")
	f := resolve(padded)
	if f.Bootstrap != s.address || f.Invalid != nil {
		t.Errorf("connects to %s, %v", f.Bootstrap, f.Invalid)
	}
	misspelt := utf16File(t, "bootstrap-server="+s.address)
	if f := resolve(misspelt); !strings.Contains(fmt.Sprint(f.Invalid), "bootstrap.servers") {
		t.Errorf("a misspelt key: %v", f.Invalid)
	}

	s.prints("topics list --command-config "+padded, "")
	other := utf16File(t, "bootstrap.servers="+closed+"\nsasl.username=a\n")
	s.expect("", "topics list --command-config "+other, exitOK,
		"from KORVET_BOOTSTRAP_SERVER, not to "+closed, "sasl.username .* is ignored")
	expectArgs(t, exitOK, "from --bootstrap-server", "topics", "list", "-b", s.address, "--command-config", other)
	s.expect("", "migrate --status --to t --to-command-config "+other, exitError, "no broker answers on "+closed)
}

func TestCommandsNeedOnlyTheACLsOfTheirAction(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	redis, password := "--korvet.redis.uri="+redistest.Start(t).URI(), utf16File(t, "Sesame 42\r\n")
	expectArgs(t, exitOK, "spaces around", "users", "create", "admin ", "--password-file", password, redis)
	s, _ := startShell(t, redis, "--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled",
		"--korvet.broker.super-users=User:admin")
	as := func(user string) string { return " --sasl-password-file " + password + " --sasl-username " + user }
	padded := securitytest.WriteFile(t, "Sesame 42 \n")
	s.expect("", "topics list --sasl-username admin --sasl-password-file "+padded, exitError, "password .* a space")
	s.expect("", "users create padded --password-file "+padded+as("admin"), exitOK, "warning: the password .* a space")
	s.expect("", "topics create small --partitions 3 --config max.message.bytes=2KB"+as("admin"), exitOK)
	s.expect("", "topics create large --config max.message.bytes=4MB"+as("admin"), exitOK)

	var lines strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&lines, "%d:%050d\n", i%7, i)
	}
	for i, c := range []struct{ grants, input, command, want string }{
		{"create --topic t", "", "topics create t", "created"},
		{"write --topic t", "a\nb\nc\n", "produce t", "3 records"},
		{"write --topic small", lines.String(), "produce small -K :", "2000 records"},
		{"write --topic large", "a\n" + strings.Repeat("x", 3<<20), "produce large", "2 records"},
		{"describe --topic t", "", "topics list", "^t\n$"},
		{"describe --topic t", "", "topics describe t", `(?s)without DESCRIBE_CONFIGS.* 3 +3`},
		{"read --topic t", "", "consume t -e -o -1", "^c\n$"},
		{"read --topic t", "", "topics stats t --no-redis", "3"},
		{"read --topic t --group g", "", "consume t -e -g g", "^a\nb\nc\n"},
		{"read --topic t --group h", "", "groups create h --topic t", "h"},
		{"read --topic t --group g", "", "groups alter g --topic t --to-offset 1 --execute", "g"},
		{"describe --topic t --group g", "", "groups describe g", "1 +3 +2"},
		{"describe --group g", "", "groups list", "^g\n$"},
		{"delete --group g;read --topic t", "", "groups delete-offsets g --topic t", "t"},
		{"delete --group h", "", "groups delete h", "deleted"},
		{"alter-configs --topic t", "", "topics alter t --config retention.ms=3d", "altered"},
		{"alter --topic t", "", "topics alter t --partitions 2", "altered"},
		{"delete --topic t", "", "topics trim t --keep 2", "needs READ"},
		{"delete --topic t", "", "topics trim t --before 0s", "removed"},
		{"delete --topic t", "", "topics delete t", "deleted"},
		{"describe --cluster", "", "acls list", "User:u0"},
		{"alter --cluster", "", "acls remove --force --group h", "Removed"},
		{"alter --cluster", "", "users delete padded", "Deleted"},
	} {
		user := fmt.Sprint("u", i)
		s.expect("", "users create "+user+" --mechanism SCRAM-SHA-256 --password-file "+password+as("admin"), exitOK)
		for grant := range strings.SplitSeq(c.grants, ";") {
			s.expect("", "acls add --allow-principal User:"+user+" --operation "+grant+as("admin"), exitOK)
		}
		s.expect(c.input, c.command+as(user), exitOK, c.want)
	}

	previous, read := map[string]string{}, 0
	for line := range strings.Lines(s.expect("", "consume small -e -K :"+as("admin"), exitOK)) {
		key, value, _ := strings.Cut(line, ":")
		if value <= previous[key] {
			t.Fatalf("key %s: %s follows %s", key, value, previous[key])
		}
		previous[key], read = value, read+1
	}
	if read != 2000 {
		t.Errorf("read %d records, want 2000", read)
	}
	s.expect("a\n"+strings.Repeat("x", 3000)+"\nb\n", "produce small -p 0"+as("u2"), exitError,
		"line 2: .*MESSAGE_TOO_LARGE", "produced 1 record ")
}

func TestOffsetsFromTheEndCountRecords(t *testing.T) {
	t.Parallel()
	s, _ := startShell(t, "--korvet.redis.uri="+redistest.Start(t).URI())
	s.expect("", "topics create t --config retention.ms=86400", exitOK, "means 1m26.4s")
	client := s.client(kgo.TransactionalID("x"), kgo.DefaultProduceTopic("t"))
	for _, values := range []string{"a b c d", "e", "x x x x x x x x x", "f", "x"} { // x is aborted
		err := client.BeginTransaction()
		for value := range strings.FieldsSeq(values) {
			if err == nil {
				err = client.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr()
			}
		}
		if err == nil {
			err = client.EndTransaction(t.Context(), values[0] != 'x')
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	redistest.Eventually(t, "the last marker is written", func() bool {
		_, out, _ := s.run("", "topics describe t --json")
		return strings.Contains(out, `"log_end_offset": 21`)
	})
	const all = "a\nb\nc\nd\ne\nf\n"
	for n := 1; n <= 7; n++ {
		s.prints(fmt.Sprint("consume t -e -o -", n), all[2*max(0, 6-n):])
	}
	s.prints("consume t -e -o -2 --read-uncommitted", "f\nx\n")
	s.prints("consume t -e -o -3 -g g", "d\ne\nf\n")
	s.expect("", "topics trim t --before 1780000000", exitUsage, "seconds")
	s.expect("", "topics trim t --keep 4", exitOK)
	s.prints("consume t -e", "c\nd\ne\nf\n")
	s.expect(`{"timestamp":1780000000}`, "produce t --format json", exitOK, "warning: line 1: .*1970-01-21")
}

func TestDoctorNeedsAStoreAndItsOwnBroker(t *testing.T) {
	t.Parallel()
	redis := "--korvet.redis.uri=" + redistest.Start(t).URI()
	s, settings := startShell(t, redis, "--korvet.storage.remote.path=file://"+t.TempDir())
	withoutStore := settings[:len(settings)-1]
	expectDoctor(t, withoutStore, "", exitOK, "no topic is tiered", "the broker is ready")
	s.expect("", "topics create orders --config remote.storage.enable=true", exitOK)
	expectDoctor(t, withoutStore, "", exitError, "error .*these topics are tiered: orders")

	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	address, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	_, other := startShell(t, redis, "--korvet.namespace=other")
	for port, want := range map[string]string{
		"--korvet.http.port=" + address.Port(): "does not identify itself", other[3]: "another cluster",
	} {
		out := expectDoctor(t, settings, port, exitOK, "warning .*"+want)
		if strings.Contains(out, "is ready") || strings.Contains(out, "catalog responds") {
			t.Errorf("another process is taken for the broker:\n%s", out)
		}
	}
}
