// Package install downloads the tested version of DuckDB's shell and its extensions into a folder, and finds them there.
package install

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/util/shellword"
)

const (
	// Version is the version of DuckDB that korvet is tested with.
	Version = "2.0.0"
	// SystemDir is the folder for all users. A service can read it inside systemd's sandbox.
	SystemDir = "/usr/local/lib/korvet/duckdb"

	extensionSuffix = ".duckdb_extension"
	// firstLoginUID is the lowest user id that Linux distributions give to people.
	firstLoginUID = 1000
)

// extensions are those that DuckDB needs to read the tables.
var extensions = []string{"avro", "httpfs", "iceberg"}

// ErrNotInstalled is wrapped by the errors of Find that an installation would cure.
var ErrNotInstalled = errors.New("DuckDB " + Version + " is not installed")

// Installation has two absolute paths in one folder.
type Installation struct {
	Program    string // the shell
	Extensions string // for DuckDB's extension_directories
}

// Find returns the installation in dir. If dir is empty, it looks in the user's data folder and then in SystemDir. It
// starts no process, and its error names the cure.
func Find(dir string) (Installation, error) {
	if err := checkProcessor(); err != nil {
		return Installation{}, err
	}

	dirs := []string{dir}
	if dir == "" {
		dirs = defaultDirs()
	}

	var obstacle string
	for _, candidate := range dirs {
		found, err := findIn(candidate)
		if err == nil {
			return found, nil
		}
		if !errors.Is(err, fs.ErrNotExist) {
			obstacle = " (" + err.Error() + ")"
		}
	}
	return Installation{}, fmt.Errorf("%w%s: run `%s`", ErrNotInstalled, obstacle, command(dir, os.Geteuid()))
}

func findIn(dir string) (Installation, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return Installation{}, err
	}

	found := at(filepath.Join(dir, folderName()))
	for _, file := range append(found.ExtensionFiles(), found.Program) {
		if _, err := os.Stat(file); err != nil {
			return Installation{}, err
		}
	}
	return found, nil
}

// DefaultDir returns the folder to install into. Root installs for all users, unless it has chosen a data directory.
func DefaultDir() string {
	hasChosen := os.Getenv("XDG_DATA_HOME") != "" && os.Getenv("SUDO_USER") == ""
	if os.Geteuid() == 0 && !hasChosen {
		return SystemDir
	}
	return defaultDirs()[0]
}

func defaultDirs() []string {
	own, err := redisproc.DefaultDir("duckdb")
	if err != nil {
		return []string{SystemDir}
	}
	return []string{own, SystemDir}
}

// command returns what a person must run so that this process, which runs as uid, finds DuckDB in dir.
func command(dir string, uid int) string {
	text := "korvet duckdb install"
	sudo := "sudo "
	if dir != "" {
		if absolute, err := filepath.Abs(dir); err == nil {
			dir = absolute
		}
		text += " --dir " + shellword.Quote(dir)
		if owner := ownerOf(dir); owner != "" {
			sudo += "-u " + owner + " "
		}
	}

	isService := runtime.GOOS == "linux" && uid > 0 && uid < firstLoginUID
	if isService {
		return sudo + text
	}
	return text
}

// platform returns DuckDB's name for this system.
func platform() string {
	return strings.Replace(runtime.GOOS, "darwin", "osx", 1) + "_" + runtime.GOARCH
}

// folderName lets several releases of korvet, and machines that share a home folder, use one directory.
func folderName() string { return Version + "-" + platform() }

func at(folder string) Installation {
	return Installation{Program: filepath.Join(folder, "duckdb"), Extensions: filepath.Join(folder, "extensions")}
}

// ExtensionFiles returns the paths of the extensions that DuckDB needs to read the tables.
func (i Installation) ExtensionFiles() (paths []string) {
	for _, name := range extensions {
		paths = append(paths, i.extension(name))
	}
	return paths
}

// extension returns the path at which DuckDB looks for an extension.
func (i Installation) extension(name string) string {
	return filepath.Join(i.Extensions, "v"+Version, platform(), name+extensionSuffix)
}
