package hadoop

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/colinmarc/hdfs/v2"
	"github.com/colinmarc/hdfs/v2/hadoopconf"

	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/krbclient"
)

const defaultPort = "8020"

// loadSettings reads core-site.xml and hdfs-site.xml. They may be missing unless their directory was named.
func loadSettings(dir string) (conf hadoopconf.HadoopConf, err error) {
	dir = cmp.Or(dir, os.Getenv("HADOOP_CONF_DIR"))
	if dir == "" {
		conf, err = hadoopconf.LoadFromEnvironment()
	} else {
		conf, err = hadoopconf.Load(dir)
	}

	switch {
	case err != nil:
		return nil, fmt.Errorf("read Hadoop's settings: %w", err)
	case conf == nil && dir != "":
		return nil, fmt.Errorf("read Hadoop's settings: %s has no core-site.xml or hdfs-site.xml", dir)
	}
	return expanded(conf), nil
}

// expanded drops padding, and replaces one level of ${name} and ${env.NAME}. An unknown name stays, as in Hadoop.
func expanded(conf hadoopconf.HadoopConf) hadoopconf.HadoopConf {
	trimmed := hadoopconf.HadoopConf{}
	for name, value := range conf {
		trimmed[strings.TrimSpace(name)] = strings.TrimSpace(value)
	}

	replace := func(reference string) string {
		name := reference[2 : len(reference)-1]
		if variable, isVariable := strings.CutPrefix(name, "env."); isVariable {
			return cmp.Or(os.Getenv(variable), reference)
		}
		return cmp.Or(trimmed[name], reference)
	}
	references := regexp.MustCompile(`\$\{[^${}]+\}`)
	result := hadoopconf.HadoopConf{}
	for name, value := range trimmed {
		result[name] = references.ReplaceAllStringFunc(value, replace)
	}
	return result
}

// findNameNodes resolves the authority of a URL, which is a name service or a host.
func (c *Cluster) findNameNodes(conf hadoopconf.HadoopConf, authority string) error {
	services := units.SplitList(conf["dfs.nameservices"])
	name, _, hasPort := strings.Cut(authority, ":")
	if !slices.Contains(services, name) {
		c.nameNodes = []string{withPort(authority)}
		if !hasPort {
			c.hint = fmt.Sprintf(" (%s is taken for a host, because dfs.nameservices in Hadoop's settings is %q)",
				name, strings.Join(services, ","))
		}
		return nil
	}

	for _, address := range conf.NamenodesForNameservice(name) {
		c.nameNodes = append(c.nameNodes, withPort(strings.TrimPrefix(address, "hdfs://")))
	}
	if len(c.nameNodes) == 0 {
		return fmt.Errorf("the name service %s has no name node: set dfs.ha.namenodes.%[1]s and "+
			"dfs.namenode.rpc-address.%[1]s.* in hdfs-site.xml", name)
	}
	return nil
}

func withPort(address string) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	return net.JoinHostPort(strings.Trim(address, "[]"), defaultPort)
}

// readFileDefaults reads what a client decides about its new files.
func (c *Cluster) readFileDefaults(conf hadoopconf.HadoopConf) error {
	replication, err := strconv.ParseUint(cmp.Or(conf["dfs.replication"], "0"), 10, 15)
	if err != nil {
		return fmt.Errorf("dfs.replication must be a number, not %q", conf["dfs.replication"])
	}
	c.replication = int(replication)

	const umaskName = "fs.permissions.umask-mode"
	umask, err := strconv.ParseUint(cmp.Or(conf[umaskName], "022"), 8, 9)
	if err != nil {
		return fmt.Errorf("%s must be an octal number such as 022, not %q", umaskName, conf[umaskName])
	}
	c.Umask = fs.FileMode(umask)
	return nil
}

// chooseLogin decides who the client is, without asking a KDC.
func (c *Cluster) chooseLogin(conf hadoopconf.HadoopConf, o Options) error {
	c.client = hdfs.ClientOptionsFromConf(conf)
	usesKerberos := c.client.KerberosClient != nil
	switch {
	case !usesKerberos && o.Keytab != "":
		return fmt.Errorf("the keytab %s would not be used: Hadoop's settings lack hadoop.security.authentication=kerberos", o.Keytab)
	case !usesKerberos:
		return c.chooseUser()
	case c.client.KerberosServicePrincipleName == "":
		return errors.New("hadoop.security.authentication is kerberos, but dfs.namenode.kerberos.principal is not set")
	}

	host, _ := os.Hostname() // Without one, the principal is reported as missing from the keytab.
	principal := strings.Replace(o.Principal, "/_HOST", "/"+strings.ToLower(host), 1)
	c.login = krbclient.New(krbclient.Options{Keytab: o.Keytab, Principal: principal})
	if o.Keytab == "" {
		return nil
	}
	return checkKeytab(o.Keytab, principal)
}

func (c *Cluster) chooseUser() error {
	c.client.User = os.Getenv("HADOOP_USER_NAME")
	if c.client.User != "" {
		return nil
	}

	current, err := user.Current()
	if err != nil {
		return fmt.Errorf("set HADOOP_USER_NAME: %w", err)
	}
	c.client.User = current.Username
	return nil
}

func checkKeytab(path, principal string) error {
	keys, err := krbclient.ReadKeytab(path)
	if err != nil {
		return err
	}

	known := krbclient.Principals(keys)
	matches := func(name string) bool { return name == principal || strings.HasPrefix(name, principal+"@") }
	if !slices.ContainsFunc(known, matches) {
		return fmt.Errorf("keytab %s has no key for %s, only for %s", path, principal, strings.Join(known, ", "))
	}
	return nil
}
