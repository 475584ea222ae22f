package profiles

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/config/redact"
)

// Profile says where a cluster is and how to log in to it.
type Profile struct {
	Name, Path string
	Bootstrap  string
	Protocol   clientconfig.Protocol
	Properties clientconfig.Properties // with absolute paths
}

var (
	usedProperty = regexp.MustCompile(
		`^(bootstrap\.servers|metadata\.broker\.list|security\.protocol|schema\.registry\.url|(ssl|sasl)\.[a-z\d.]+)$`)
	secretProperty = regexp.MustCompile(`(?i)pass|secret|jaas|user\.info|\.key$|\.key\.pem$`)
)

// Load reads a profile. warn receives what is unsafe or ignored in it.
func (s Store) Load(name string, warn func(string)) (p Profile, err error) {
	path, info, err := s.find(name)
	if err != nil {
		return p, err
	}
	p = Profile{Name: name, Path: path}
	p.Properties, err = clientconfig.Load(path)
	if err != nil {
		return p, err
	}
	var addressErr, protocolErr error
	p.Bootstrap, addressErr = p.Properties.Bootstrap()
	if p.Bootstrap == "" && addressErr == nil {
		addressErr = errors.New("it has no line bootstrap.servers=HOST:PORT")
	}
	p.Protocol, protocolErr = p.Properties.Protocol()
	if err := cmp.Or(addressErr, protocolErr); err != nil {
		return p, fmt.Errorf("read profile %s: %w", path, err)
	}
	names := slices.Sorted(maps.Keys(p.Properties))
	othersWrite := info.Mode()&0o022 != 0
	othersReadSecrets := info.Mode()&0o044 != 0 && slices.ContainsFunc(names, secretProperty.MatchString)
	if othersWrite || othersReadSecrets {
		warn(fmt.Sprintf("other users have access to profile %s: run 'chmod 600 %s'", name, path))
	}
	if unknown := len(slices.DeleteFunc(names, usedProperty.MatchString)); unknown > 0 { // one may be a stray password
		warn(fmt.Sprintf("%s has unknown properties, which are ignored: see 'korvet profile show %s'", path, name))
	}
	return p, s.resolvePaths(p.Properties, s.dir)
}

// Save creates or replaces a profile, and returns its file. It leaves out the properties that korvet does not use.
func (s Store) Save(p Profile) (string, error) {
	if err := CheckName(p.Name); err != nil {
		return "", err
	}
	properties := clientconfig.Properties{}
	for name, value := range p.Properties {
		if usedProperty.MatchString(name) && (value != "" || name != clientconfig.RegistryURL) {
			properties[name] = value
		}
	}
	delete(properties, "metadata.broker.list")
	properties["bootstrap.servers"], properties["security.protocol"] = p.Bootstrap, p.Protocol.String()
	if err := s.resolvePaths(properties, "."); err != nil {
		return "", err
	}
	text, err := properties.Encode()
	if err != nil {
		return "", err
	}
	path := filepath.Join(s.dir, p.Name+extension)
	return path, s.write(path, text)
}

// resolvePaths makes the paths of files absolute, so that they hold in any working directory. It needs the present one
// only for a relative path, because the user behind sudo may have no access to it.
func (s Store) resolvePaths(properties clientconfig.Properties, dir string) error {
	for name, value := range properties {
		path, isURL := strings.CutPrefix(value, "file:")
		isTokenFile := name == clientconfig.TokenEndpoint && isURL
		isPath := clientconfig.IsPath(name) || isTokenFile
		if !isPath || path == "" || filepath.IsAbs(path) {
			continue
		}

		meant := filepath.Join(dir, path)
		if rest, ok := strings.CutPrefix(path, "~/"); ok {
			meant = filepath.Join(s.home, rest)
		}
		absolute, err := filepath.Abs(meant)
		if err != nil {
			return err
		}
		properties[name] = strings.TrimSuffix(value, path) + absolute
	}
	return nil
}

// Masked returns the properties without their secrets.
func (p Profile) Masked() map[string]string {
	masked := map[string]string{}
	for name, value := range p.Properties {
		switch {
		case !usedProperty.MatchString(name):
			masked[name] = "(ignored)"
		case secretProperty.MatchString(name):
			masked[name] = redact.Mask
		default:
			masked[name] = redact.Text(value)
		}
	}
	return masked
}
