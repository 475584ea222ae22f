package link

import (
	"crypto/ed25519"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/config/secretfile"
)

const (
	// MinSecretLength is the length of the shortest secret, in bytes. Anyone who connects sees a key that is derived
	// from the secret, and can test guesses against it.
	MinSecretLength = 24
	// minDistinct characters are in any random text of that length, even in hexadecimal digits.
	minDistinct = 7
	// maxSecrets bounds the lines of a secret file.
	maxSecrets = 8
	// stretching is the number of PBKDF2 rounds, which take some tens of milliseconds.
	stretching = 100_000
)

// ErrWrongSecret means that the two ends of a connection have no secret in common.
var ErrWrongSecret = errors.New("the peer secrets differ: korvet.peer-secret-file must have the same first line on all machines")

// Secret is a file with one secret on each line. Each stands for a key pair. A process proves the first, and accepts a
// peer that proves any of them, so the secret can be changed one machine at a time. It is safe for concurrent use.
type Secret struct {
	path       string
	rereadable bool
	keys       atomic.Pointer[keys]

	loading sync.Mutex
}

// keys is the content of a secret file. It is immutable.
type keys struct {
	text     string
	own      tls.Certificate
	accepted []ed25519.PublicKey
}

// LoadSecret reads a secret file.
func LoadSecret(path string) (*Secret, error) {
	s := &Secret{path: path, rereadable: secretfile.Rereadable(path)}
	if _, err := s.load(); err != nil {
		return nil, err
	}
	return s, nil
}

// Reload reads the file again, and reports whether it has changed. After an error the earlier secrets stay in use.
func (s *Secret) Reload() (changed bool, err error) {
	if !s.rereadable {
		return false, nil
	}
	return s.load()
}

func (s *Secret) load() (changed bool, err error) {
	s.loading.Lock()
	defer s.loading.Unlock()
	text, err := secretfile.ReadText(s.path)
	if err != nil {
		return false, fmt.Errorf("read korvet.peer-secret-file: %w", err)
	}
	if current := s.keys.Load(); current != nil && current.text == text {
		return false, nil
	}
	next, err := keysOf(text)
	if err != nil {
		return false, fmt.Errorf("read korvet.peer-secret-file %s: %w", s.path, err)
	}
	s.keys.Store(next)
	return true, nil
}

// parseSecrets returns the lines that are not blank, without the space around them.
func parseSecrets(text string) (secrets []string, _ error) {
	number := 0
	for line := range strings.Lines(text) {
		number++
		secret := strings.TrimSpace(line)
		switch {
		case secret == "":
			continue
		case strings.HasPrefix(secret, "#") || strings.HasPrefix(secret, "-----"):
			return nil, fmt.Errorf("line %d looks like a comment or a heading, but every line is a secret: remove it", number)
		case len(secret) < MinSecretLength:
			return nil, fmt.Errorf("the secret on line %d has fewer than %d characters: make one with `openssl rand -hex 32`",
				number, MinSecretLength)
		case isGuessable(secret):
			return nil, fmt.Errorf("the secret on line %d is not random: make one with `openssl rand -hex 32`", number)
		case len(secrets) == maxSecrets:
			return nil, fmt.Errorf("it has more than %d lines, and every line is a secret", maxSecrets)
		}
		secrets = append(secrets, secret)
	}
	if len(secrets) == 0 {
		return nil, errors.New("the secret is empty")
	}
	return secrets, nil
}

// isGuessable recognizes what people type instead of a random text: words, a repetition, or a few characters.
func isGuessable(secret string) bool {
	distinct := len(slices.Compact(slices.Sorted(slices.Values([]byte(secret)))))
	repeatsItsStart := strings.Contains(secret[1:], secret[:MinSecretLength/3])
	return distinct < minDistinct || repeatsItsStart || words.MatchString(secret)
}

// words matches three or more words in lower case, with separators between them.
var words = regexp.MustCompile(`^[A-Z]?[a-z]+([ ._-]+[a-z]+){2,}[0-9!]{0,4}$`)

// latest holds the keys that this process derived last. Each of its Redis clients has a Secret of its own, and doctor
// opens a dozen at once.
var latest struct {
	sync.Mutex
	keys *keys
}

// keysOf returns the keys for the text of a secret file.
func keysOf(text string) (*keys, error) {
	latest.Lock()
	defer latest.Unlock()
	if latest.keys != nil && latest.keys.text == text {
		return latest.keys, nil
	}
	derived, err := deriveKeys(text)
	if err != nil {
		return nil, err
	}
	latest.keys = derived
	return derived, nil
}

func deriveKeys(text string) (*keys, error) {
	secrets, err := parseSecrets(text)
	if err != nil {
		return nil, err
	}
	k := &keys{text: text}
	for i, secret := range secrets {
		seed, err := pbkdf2.Key(sha256.New, secret, []byte("korvet peers"), stretching, ed25519.SeedSize)
		if err != nil {
			return nil, fmt.Errorf("derive a key: %w", err)
		}
		private := ed25519.NewKeyFromSeed(seed)
		k.accepted = append(k.accepted, private.Public().(ed25519.PublicKey))
		if i > 0 {
			continue
		}
		template := &x509.Certificate{SerialNumber: big.NewInt(1)}
		certificate, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
		if err != nil {
			return nil, fmt.Errorf("create a certificate: %w", err)
		}
		k.own = tls.Certificate{Certificate: [][]byte{certificate}, PrivateKey: private}
	}
	return k, nil
}

// verify checks the key that the other end has proved. Its certificate is only the envelope, so no clock matters.
func (s *Secret) verify(state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return ErrWrongSecret
	}
	proved := state.PeerCertificates[0].PublicKey
	if !slices.ContainsFunc(s.keys.Load().accepted, func(key ed25519.PublicKey) bool { return key.Equal(proved) }) {
		return ErrWrongSecret
	}
	return nil
}

// tlsConfig returns the configuration of either end of one connection.
func (s *Secret) tlsConfig() *tls.Config {
	return &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		Certificates:                []tls.Certificate{s.keys.Load().own},
		ClientAuth:                  tls.RequireAnyClientCert,
		InsecureSkipVerify:          true, // VerifyConnection replaces the check of names and authorities
		VerifyConnection:            s.verify,
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	}
}
