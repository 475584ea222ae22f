// Package profiles keeps the addresses, TLS settings and logins of clusters under names. A profile is a file of Kafka
// client properties that only its owner can read, and one more file names the current profile.
package profiles

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/config/units"
)

// None selects no profile.
const None = "none"

const extension = ".properties"

var validName = regexp.MustCompile(`^\w[\w.-]{0,99}$`)

// CheckName refuses a name that a new profile cannot have.
func CheckName(name string) error {
	if name == None || !validName.MatchString(name) {
		return fmt.Errorf("a profile cannot be named %q: use letters, digits, '.', '_' and '-', and not %q", name, None)
	}
	return nil
}

// Store is a user's profiles. Each change replaces one file atomically, so commands may run at the same time.
type Store struct {
	dir  string // empty if the user has no home directory
	home string
}

// Open takes the values of XDG_CONFIG_HOME and HOME. It reads nothing.
func Open(configHome, home string) Store {
	if !filepath.IsAbs(configHome) {
		if home == "" {
			return Store{}
		}
		configHome = filepath.Join(home, ".config")
	}
	return Store{filepath.Join(configHome, "korvet", "profiles"), home}
}

func (s Store) currentPath() string { return filepath.Join(s.dir, "current") }

// find returns the file of a profile that exists.
func (s Store) find(name string) (string, fs.FileInfo, error) {
	path := filepath.Join(s.dir, name+extension)
	if s.dir != "" && CheckName(name) == nil {
		if info, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			return path, info, err
		}
	}
	return "", nil, fmt.Errorf("there is no profile %q: see 'korvet profile list'", name)
}

// Names returns the profiles in order.
func (s Store) Names() (names []string, err error) {
	entries, err := os.ReadDir(s.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		if name, ok := strings.CutSuffix(entry.Name(), extension); ok && CheckName(name) == nil {
			names = append(names, name)
		}
	}
	return names, err
}

// Current returns the name of the current profile, or None. A directory that cannot be entered has none: it is another
// user's, as under `sudo -E -u korvet`.
func (s Store) Current() (string, error) {
	if _, err := os.Stat(s.currentPath()); s.dir == "" || err != nil {
		return None, nil
	}
	text, err := secretfile.Read(s.currentPath())
	if err != nil {
		return "", fmt.Errorf("read the name of the current profile: %w", err)
	}
	return cmp.Or(units.Trim(string(text)), None), nil
}

// Use makes a profile, or None, the current one.
func (s Store) Use(name string) error {
	if name != None {
		if _, _, err := s.find(name); err != nil {
			return err
		}
	}
	return s.write(s.currentPath(), []byte(name+"\n"))
}

// Delete removes a profile. If it was the current one, there is none afterwards.
func (s Store) Delete(name string) error {
	path, _, err := s.find(name)
	if err != nil {
		return err
	}
	current, err := s.Current()
	if current == name {
		err = s.Use(None)
	}
	if err != nil {
		return err
	}
	return os.Remove(path)
}

func (s Store) write(path string, data []byte) error {
	if s.dir == "" {
		return errors.New("profiles need a directory: set HOME or XDG_CONFIG_HOME")
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(s.dir, ".new-*") // with mode 0600
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	_, err = file.Write(data)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}
