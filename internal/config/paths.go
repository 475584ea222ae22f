package config

import (
	"cmp"
	"path/filepath"
	"strings"

	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/units"
)

const (
	remotePathName = "korvet.storage.remote.path"
	relativeName   = "korvet.relative-to-file"
)

func relativeRow() setting {
	return setting{name: relativeName, def: "false", field: func(c *Config) any { return &c.RelativeToFile },
		doc: "Relative paths in the settings file begin at that file's folder, instead of the working directory."}
}

// isRelativeToFile returns the value of that setting, which is needed before the others are read. Load reports an
// invalid one.
func isRelativeToFile(entries []entry) (relative bool) {
	for _, e := range entries {
		if e.name == relativeName {
			relative, _ = parseBool(units.Trim(e.text))
		}
	}
	return relative
}

// TakesPath reports whether a setting names a local file or directory.
func TakesPath(name string) bool {
	known := cmp.Or(rowOf(name), rowOf(strings.TrimSuffix(name, fileSuffix))) != nil
	isDirectory := strings.HasSuffix(name, "-dir") || strings.HasSuffix(name, ".directory")
	isFile := strings.HasSuffix(name, fileSuffix) || name == AuditFileSetting
	return known && !isBool(name) && (isDirectory || isFile)
}

// resolvePaths replaces the path in each entry with the one that it means.
func (s Sources) resolvePaths(entries []entry) (resolved []entry, problems Problems) {
	relativeToFile := isRelativeToFile(entries)
	for _, e := range entries {
		text := e.text
		var err error
		switch {
		case TakesPath(e.name) && relativeToFile && e.source != "":
			text, err = s.resolveBesideFile(e)
		case TakesPath(e.name):
			text, err = s.resolvePath(e)
		case e.name == remotePathName:
			text, err = resolveTier(e.text)
		}
		if err != nil {
			problems = append(problems, e.problem(err.Error()))
			continue
		}

		e.text = text
		resolved = append(resolved, e)
	}
	return resolved, problems
}

func (s Sources) resolvePath(e entry) (string, error) {
	path, err := location.Path(e.text)
	if err == nil && path == e.text && !location.IsPlain(path) {
		absolute, _ := filepath.Abs(path) // It is only for the message.
		s.warnf("%s (%s) is taken literally, because %q exists", e.shown, e.origin, absolute)
	}
	return path, err
}

// resolveBesideFile returns an absolute path, so that it holds in a child process with another working directory.
func (s Sources) resolveBesideFile(e entry) (string, error) {
	path, err := s.resolvePath(e)
	if err != nil || path == "" || filepath.IsAbs(path) {
		return path, err
	}
	return filepath.Abs(filepath.Join(filepath.Dir(e.source), path))
}

// resolveTier reads the URL of the remote tier. Tables refer to their files by that text, so it does not change where
// some may exist. An invalid one is left to remotePath.
func resolveTier(text string) (string, error) {
	scheme, rest, _ := strings.Cut(text, ":")
	scheme = strings.ToLower(units.Trim(scheme))
	literal := scheme + ":" + rest
	if remotePath(literal) != "" {
		return text, nil
	}
	if scheme != "file" || location.Exists(rest) {
		return literal, nil
	}

	trimmed := units.Trim(literal)
	_, err := location.Path(trimmed)
	return trimmed, err
}
