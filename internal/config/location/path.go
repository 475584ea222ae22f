package location

import (
	"errors"
	"net/url"
	"os"
	"regexp"
	"strings"

	"github.com/korvet-io/korvet/internal/config/units"
)

var (
	urlScheme = regexp.MustCompile(`^[A-Za-z][\w+.-]*://`)
	variable  = regexp.MustCompile(`^\$[A-Za-z_]|\$\{\w[^}]*\}|\$\(\w+\)`)
)

// Path returns the file or directory that text means. It removes padding, expands ~ and decodes a file: URL. A relative
// path stays relative. If something exists under the literal text, the result is that text, because it may hold data.
func Path(text string) (string, error) {
	if Exists(text) {
		return text, nil
	}
	return interpret(text)
}

// Exists reports whether there is something under a literal path.
func Exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// IsPlain reports whether a path can only be read literally.
func IsPlain(text string) bool {
	meant, err := interpret(text)
	return err == nil && meant == text
}

func interpret(text string) (string, error) {
	path := units.Trim(text)
	switch {
	case path == "" && text != "":
		return "", errors.New("must not be blank")
	case strings.HasPrefix(path, "~"):
		return expandHome(path)
	case variable.MatchString(path):
		return "", errors.New("must not have a variable, which only a shell expands")
	case strings.HasPrefix(strings.ToLower(path), "file:"):
		return FromFileURL(path)
	case urlScheme.MatchString(path):
		return "", errors.New("must be a path on this machine, not a URL")
	case strings.IndexAny(path, `"'“”‘’`) == 0:
		return "", errors.New("must not be in quotation marks")
	}
	return path, nil
}

func expandHome(path string) (string, error) {
	if path != "~" && !strings.HasPrefix(path, "~/") {
		return "", errors.New("must not begin with ~user: write the whole path")
	}

	home, err := os.UserHomeDir()
	if err != nil {
		return "", errors.New("begins with ~, but HOME is not set: write the whole path")
	}
	return home + path[1:], nil
}

// FromFileURL returns the path in file:///path, file:/path or file://localhost/path (RFC 8089).
func FromFileURL(text string) (string, error) {
	u, err := url.Parse(text)
	if err != nil || strings.ContainsAny(text, "?#") {
		return "", errors.New("must be file:///absolute/path, with %, ? and # written as %25, %3F and %23")
	}
	if !HasLocalPath(u) {
		return "", errors.New("must be file:///absolute/path, with three slashes and without ~")
	}
	return u.Path, nil
}

// HasLocalPath reports whether a URL has an absolute path on this machine. With only two slashes, the first folder
// would count as the host.
func HasLocalPath(u *url.URL) bool {
	local := u.Host == "" || strings.EqualFold(u.Host, "localhost")
	return local && strings.HasPrefix(u.Path, "/") && !strings.HasPrefix(u.Path+"/", "/~/")
}
