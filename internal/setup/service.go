package setup

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/config/secretfile"
)

// Where the packages' service may write. See deploy/package.
const (
	ServiceStateDir = "/var/lib/korvet"

	serviceDataDir = ServiceStateDir + "/data"
	serviceTables  = "file://" + ServiceStateDir + "/tables"
)

// Service is the systemd service that the packages install.
type Service struct {
	Dir      string // of its settings
	Template string // the file that the package has copied there
	DataDir  string // of the template
	UID, GID int
}

// FindService returns nil unless a package is installed.
func FindService() *Service {
	s := &Service{Dir: "/etc/korvet", Template: "/usr/share/korvet/korvet.yml", DataDir: serviceDataDir}
	if _, err := os.Stat(s.Template); err != nil {
		return nil
	}
	account, err := user.Lookup("korvet")
	if err != nil {
		return nil
	}

	s.UID, _ = strconv.Atoi(account.Uid) // They are numbers on Unix.
	s.GID, _ = strconv.Atoi(account.Gid)
	return s
}

// Hides reports whether the unit keeps the service from seeing a file, whatever its mode.
func (s *Service) Hides(file string) bool {
	within := func(dir string) bool { return strings.HasPrefix(file, dir+"/") }
	return !within(s.Dir) && slices.ContainsFunc([]string{"/home", "/root", "/run/user", "/tmp", "/var/tmp"}, within)
}

// isUnused reports whether the service's settings are as the package has written them, and it has never run with them.
// Nothing is then lost by replacing them.
func (s *Service) isUnused() bool {
	present, presentErr := os.ReadFile(filepath.Join(s.Dir, SettingsFile))
	template, templateErr := os.ReadFile(s.Template)
	_, dataErr := os.Stat(s.DataDir)
	return presentErr == nil && templateErr == nil && bytes.Equal(present, template) && errors.Is(dataErr, fs.ErrNotExist)
}

// ReadMachine returns the plan that installs one machine's folder. For the service, the data directory moves to where
// that may write.
func ReadMachine(folder string, forService bool) (*Plan, error) {
	settings, err := secretfile.Read(filepath.Join(folder, SettingsFile))
	if err != nil {
		return nil, fmt.Errorf("%s is not a machine's folder from 'korvet init cluster': %w", folder, err)
	}
	if forService {
		settings = bytes.Replace(settings,
			[]byte(line(Setting{DataDirSetting, defaultDataDir})), []byte(line(Setting{DataDirSetting, serviceDataDir})), 1)
	}

	p := &Plan{Folders: []string{"."}, Files: []File{{SettingsFile, settings, Operators}}}
	for _, part := range []string{tlsFolder, SecretsFolder} {
		entries, err := os.ReadDir(filepath.Join(folder, part))
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			f := File{Path: path.Join(part, entry.Name()), Readers: Broker}
			if f.Path == certificateFile || f.Path == trustFile {
				f.Readers = Everyone
			}
			f.Content, err = secretfile.Read(filepath.Join(folder, f.Path))
			if err != nil {
				return nil, err
			}
			p.Files = append(p.Files, f)
		}
	}
	return p, nil
}
