package setup

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/location"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/config/secretfile"
)

const fileSuffix = "-file"

// generatedSecrets are the files of the secrets that korvet init creates unless the user gives them, by setting.
var generatedSecrets = map[string]string{
	"korvet.storage.remote.recovery-file.encryption-key": recoveryKeyFile,
	"korvet.peer-secret": peerSecretFile,
}

// separateSecrets moves the secrets among the user's settings into files of their own, and makes paths absolute, since
// the settings file is read from elsewhere. Of two values for a setting, the later one stays.
func separateSecrets(given []Setting) (settings []Setting, files []File, _ error) {
	for _, s := range slices.Backward(given) {
		s, file, err := separateSecret(s)
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", s.Name, err)
		}
		if slices.ContainsFunc(settings, func(later Setting) bool { return later.Name == s.Name }) {
			continue
		}

		settings = slices.Insert(settings, 0, s)
		if file != nil {
			files = append(files, *file)
		}
	}
	return settings, files, nil
}

func separateSecret(s Setting) (_ Setting, _ *File, err error) {
	if config.TakesPath(s.Name) && s.Value != "" {
		s.Value, err = absolutePath(s.Value)
		if err != nil {
			return s, nil, err
		}
	}

	name, inFile := strings.CutSuffix(s.Name, fileSuffix)
	hasPassword := strings.HasSuffix(name, ".uri") && (inFile || redact.URI(s.Value) != s.Value)
	isSecret := config.IsSecret(name) || generatedSecrets[name] != "" || hasPassword
	if !isSecret {
		return s, nil, nil
	}

	secret := s.Value
	if inFile {
		secret, err = secretfile.ReadText(s.Value)
		if err != nil {
			return s, nil, err
		}
	}
	file := &File{secretPath(name), []byte(secret + "\n"), Broker}
	return Setting{name + fileSuffix, file.Path}, file, nil
}

func secretPath(setting string) string {
	if generated := generatedSecrets[setting]; generated != "" {
		return generated
	}
	short := strings.TrimPrefix(strings.TrimPrefix(setting, settingPrefix), "storage.remote.")
	return path.Join(SecretsFolder, short)
}

func absolutePath(text string) (string, error) {
	meant, err := location.Path(text)
	if err != nil {
		return "", err
	}
	return filepath.Abs(meant)
}

// addMissing adds the files whose paths are not taken.
func addMissing(files, more []File) []File {
	for _, f := range more {
		if !slices.ContainsFunc(files, func(other File) bool { return other.Path == f.Path }) {
			files = append(files, f)
		}
	}
	return files
}
