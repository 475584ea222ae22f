package hadoop

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/colinmarc/hdfs/v2/hadoopconf"
)

func TestOnlyTheLocationsNameServiceIsUsed(t *testing.T) {
	conf := expanded(hadoopconf.HadoopConf{
		"fs.defaultFS": "hdfs://other", "dfs.nameservices": "other, lake,empty", "dfs.namenode.rpc-address.other": "o:1",
		"dfs.ha.namenodes.lake": "a,b", "first": "a",
		"dfs.namenode.rpc-address.lake.a": "\n  ${first}:9000\n", " dfs.namenode.rpc-address.lake.b": "hdfs://b",
	})
	for authority, want := range map[string][]string{
		"lake": {"a:9000", "b:8020"}, "lake:8020": {"a:9000", "b:8020"}, "host": {"host:8020"}, "[::1]:9": {"[::1]:9"}, "empty": nil,
	} {
		var c Cluster
		err := c.findNameNodes(conf, authority)
		if !slices.Equal(c.nameNodes, want) || (err != nil) != (want == nil) {
			t.Errorf("%s: got %q, %v", authority, c.nameNodes, err)
		}
	}
}

func TestWrongSettingsAreNamed(t *testing.T) {
	var c Cluster
	dir := t.TempDir()
	keytab := Options{Keytab: filepath.Join(dir, "keytab")}
	secure := hadoopconf.HadoopConf{"hadoop.security.authentication": "kerberos", "dfs.namenode.kerberos.principal": "nn/_HOST"}
	_, missing := loadSettings(dir)

	for want, err := range map[string]error{
		dir:                               missing,
		keytab.Keytab:                     c.chooseLogin(secure, keytab),
		"hadoop.security.authentication":  c.chooseLogin(nil, keytab),
		"dfs.namenode.kerberos.principal": c.chooseLogin(hadoopconf.HadoopConf{"hadoop.security.authentication": "KERBEROS"}, keytab),
		"dfs.replication":                 c.readFileDefaults(hadoopconf.HadoopConf{"dfs.replication": "-1"}),
	} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestAWrongAddressIsNamed(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "core-site.xml"), []byte("<configuration/>"), 0o600); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.NotFoundHandler())
	address := server.Listener.Addr().String()
	c, err := Open(address, Options{ConfDir: dir, Attempts: 1})
	if err != nil {
		t.Fatal(err)
	}

	expect := func(kind error) {
		err := c.CheckDirectory(t.Context(), "/korvet")
		if !errors.Is(err, kind) || !strings.Contains(err.Error(), address) {
			t.Errorf("got %v, want %v with the address", err, kind)
		}
	}
	expect(ErrNoNameNode)
	server.Close()
	expect(ErrNoneActive)
}

func TestAShortHostNameFindsItsFullPrincipal(t *testing.T) {
	known := []string{"korvet/a1.example.com@R", "korvet/a.example.com@OTHER", "korvet/a.example.com@R"}
	if got, found := findPrincipal(known, "korvet/_HOST@R", "a"); !found || got != known[2] {
		t.Errorf("host a logs in as %s: %v", got, found)
	}
	if got, found := findPrincipal(known, "korvet/_HOST@R", "b"); found || got != "korvet/b@R" {
		t.Errorf("host b logs in as %s: %v", got, found)
	}
}

func TestUnprotectedRequestsAreRefused(t *testing.T) {
	for protection, isRefused := range map[string]bool{"": false, "authentication,privacy": false, "PRIVACY": true} {
		var c Cluster
		err := c.chooseLogin(hadoopconf.HadoopConf{
			"hadoop.security.authentication": "kerberos", "dfs.namenode.kerberos.principal": "nn/_HOST", rpcProtection: protection,
		}, Options{})
		if (err != nil) != isRefused {
			t.Errorf("%s: %v", protection, err)
		}
	}
}
