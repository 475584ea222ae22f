package setup

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/security/authority"
)

// ErrNoAuthority means that a folder is not one in which korvet init has created an authority.
var ErrNoAuthority = errors.New("found no authority")

// Renewed describes a new certificate.
type Renewed struct {
	File    string    `json:"file"`
	Machine string    `json:"machine,omitempty"` // the folder's name, in a cluster
	Hosts   []string  `json:"hosts"`
	Expires time.Time `json:"expires"`
}

// Renew replaces the certificates that the authority in dir has issued, in that folder and in the machines' folders
// within it. It returns those that it has replaced, also after an error.
func Renew(dir string, moreHosts []string, now time.Time, warn func(string)) (renewed []Renewed, _ error) {
	signer, err := loadAuthority(dir)
	if err != nil {
		return nil, err
	}
	if signer.Expiry().Sub(now) < authority.Lifetime {
		warn("the authority expires on " + signer.Expiry().Format(time.DateOnly) + ", and the certificates with it")
	}
	machines, err := subfolders(dir)
	if err != nil {
		return nil, err
	}

	for _, machine := range append(machines, "") {
		path := filepath.Join(dir, machine, certificateFile)
		old, err := readLeaf(path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case err != nil:
			warn(fmt.Sprintf("%s is not renewed: %v", path, err))
			continue
		case !signer.Signed(old):
			warn(path + " is not renewed, because it is from another authority")
			continue
		}

		fresh, err := renewFile(signer, path, old, moreHosts, now)
		if err != nil {
			return renewed, fmt.Errorf("renew %s: %w", path, err)
		}
		renewed = append(renewed, Renewed{File: path, Machine: machine, Hosts: authority.Hosts(fresh), Expires: fresh.NotAfter})
	}

	if len(renewed) == 0 {
		return nil, fmt.Errorf("%s has no certificate of its authority: copy each machine's %s to MACHINE/%[2]s in it", dir, certificateFile)
	}
	return renewed, nil
}

// HasAuthority reports whether korvet init has created an authority in a folder.
func HasAuthority(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, authorityKeyFile))
	return err == nil
}

func loadAuthority(dir string) (*authority.Authority, error) {
	key, err := secretfile.Read(filepath.Join(dir, authorityKeyFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %w", ErrNoAuthority, err)
	}
	if err != nil {
		return nil, err
	}
	certificate, err := secretfile.Read(filepath.Join(dir, authorityFile))
	if err != nil {
		return nil, err
	}

	signer, err := authority.Load(authority.Pair{Certificate: certificate, Key: key})
	if err != nil {
		return nil, fmt.Errorf("read the authority in %s: %w", filepath.Join(dir, AdminFolder), err)
	}
	return signer, nil
}

func subfolders(dir string) (names []string, _ error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if entry.IsDir() {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

func readLeaf(path string) (*x509.Certificate, error) {
	data, err := secretfile.Read(path)
	if err != nil {
		return nil, err
	}
	return authority.ParseCertificate(data)
}

// renewFile replaces the file in one step, since a broker reads it every second.
func renewFile(
	signer *authority.Authority, path string, old *x509.Certificate, moreHosts []string, now time.Time,
) (*x509.Certificate, error) {
	content, err := signer.Renew(old, moreHosts, now)
	if err != nil {
		return nil, err
	}

	temporary := path + "." + NewSecret()
	defer os.Remove(temporary)
	if err := createFile(temporary, content, access{mode: 0o644}); err != nil {
		return nil, err
	}
	if err := os.Rename(temporary, path); err != nil {
		return nil, err
	}
	return authority.ParseCertificate(content)
}
