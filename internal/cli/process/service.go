package process

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/secretfile"
)

// AddServiceVariables applies the systemd unit's EnvironmentFile if file is the service's.
func (e *Env) AddServiceVariables(file string) error {
	if file == "" || file != e.ServiceFile {
		return nil
	}
	if err := e.addVariables(filepath.Join(filepath.Dir(file), "environment")); err != nil &&
		!errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the service's variables are not applied: %w", err)
	}
	return nil
}

// addVariables sets the variables of a file of NAME=value lines, unless they are set already.
func (e *Env) addVariables(path string) error {
	text, err := secretfile.Read(path)
	for _, line := range slices.Backward(strings.Split(string(text), "\n")) { // the last assignment wins
		name, value, ok := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if !ok || strings.ContainsAny(name, "#; ") || e.Variable(name) != "" {
			continue
		}
		if n := len(value); n > 1 && value[0] == value[n-1] && (value[0] == '"' || value[0] == '\'') {
			value = value[1 : n-1]
		}
		e.Vars = append(e.Vars, name+"="+value)
		e.serviceVars++
		if !strings.HasPrefix(name, "KORVET_") { // cloud SDKs read the process's environment
			err = errors.Join(err, os.Setenv(name, value))
		}
	}
	return err
}
