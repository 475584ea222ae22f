package config

import (
	"cmp"
	"path/filepath"
	"strings"

	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/units"
)

const remotePathName = "korvet.storage.remote.path"

// takesPath reports whether a setting names a local file or directory.
func takesPath(name string) bool {
	known := cmp.Or(rowOf(name), rowOf(strings.TrimSuffix(name, fileSuffix))) != nil
	isDirectory := strings.HasSuffix(name, "-dir") || strings.HasSuffix(name, ".directory")
	return known && !isBool(name) && (isDirectory || strings.HasSuffix(name, fileSuffix))
}

// resolvePaths replaces the path in each entry with the one that it means.
func (s Sources) resolvePaths(entries []entry) (resolved []entry, problems Problems) {
	for _, e := range entries {
		text := e.text
		var err error
		switch {
		case takesPath(e.name):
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
