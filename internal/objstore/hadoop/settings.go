package hadoop

import (
	"cmp"
	"errors"
	"fmt"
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
	"github.com/korvet-io/korvet/internal/security/krbclient"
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

	umask, ok := parseUmask(cmp.Or(conf[umaskSetting], "022"))
	if !ok {
		return fmt.Errorf("%s must be octal or symbolic, such as 027 or u=rwx,g=rx,o=, not %q", umaskSetting, conf[umaskSetting])
	}
	c.umask = umask
	c.aclsReplaceUmask = !strings.EqualFold(conf["dfs.namenode.posix.acl.inheritance.enabled"], "false")
	return nil
}

const umaskSetting = "fs.permissions.umask-mode"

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

	// The client library protects only the name node's responses.
	if protection := strings.ToLower(conf[rpcProtection]); protection != "" && !strings.Contains(protection, "authentication") {
		return fmt.Errorf("korvet cannot sign or encrypt its requests to the name node, which hold file names but no records: "+
			"to accept that, set %s=%s,authentication in korvet's copy of core-site.xml", rpcProtection, protection)
	}

	principal, err := keytabPrincipal(o)
	c.login = krbclient.New(krbclient.Options{Keytab: o.Keytab, Principal: principal})
	return err
}

const rpcProtection = "hadoop.rpc.protection"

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

// keytabPrincipal returns the principal to log in as, or "" without a keytab.
func keytabPrincipal(o Options) (string, error) {
	if o.Keytab == "" {
		return "", nil
	}
	keys, err := krbclient.ReadKeytab(o.Keytab)
	if err != nil {
		return "", err
	}

	host, _ := os.Hostname() // Without one, the principal is reported as missing from the keytab.
	known := krbclient.Principals(keys)
	principal, found := findPrincipal(known, o.Principal, strings.ToLower(host))
	if !found {
		return "", fmt.Errorf("keytab %s has no key for %s, only for %s", o.Keytab, principal, strings.Join(known, ", "))
	}
	return principal, nil
}

// findPrincipal replaces _HOST in a principal, and reports whether the result is known. Keytabs usually have a host's full
// name, where the system gives only its first part.
func findPrincipal(known []string, pattern, host string) (principal string, found bool) {
	principal = strings.Replace(pattern, "/_HOST", "/"+host, 1)
	if slices.ContainsFunc(known, func(name string) bool { return name == principal || strings.HasPrefix(name, principal+"@") }) {
		return principal, true
	}

	service, realm, hasHost := strings.Cut(pattern, "/_HOST")
	for _, name := range known {
		if hasHost && strings.HasPrefix(name, service+"/"+host+".") && strings.HasSuffix(name, realm) {
			return name, true
		}
	}
	return principal, false
}
