package config

import (
	"strings"

	"github.com/korvet-io/korvet/internal/config/secretfile"
)

// fileSuffix is appended to the name of a secret setting to give a file that holds its value.
const fileSuffix = "-file"

// fromFile reports whether the value may come from a file. URIs can hold passwords.
func (s *setting) fromFile() bool { return s.secret || strings.HasSuffix(s.name, ".uri") }

// IsSecret reports whether a setting's value is a secret. Such a setting has a sibling, with the suffix -file, that names
// a file with the value.
func IsSecret(name string) bool {
	row := rowOf(name)
	return row != nil && row.secret
}

// readSecrets replaces each entry that names a secret's file with one that holds the secret.
func readSecrets(entries []entry) (resolved []entry, problems Problems) {
	for _, e := range entries {
		name, isFile := strings.CutSuffix(e.name, fileSuffix)
		if row := rowOf(name); isFile && row != nil && row.fromFile() {
			text, err := secretfile.ReadText(e.text)
			if err != nil {
				problems = append(problems, e.problem(err.Error()))
				continue
			}
			e.file = e.text
			e.origin = "file " + e.file
			e.name, e.text = name, text
		}
		resolved = append(resolved, e)
	}
	return resolved, problems
}
