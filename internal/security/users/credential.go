// Package users stores users in Redis as salted SCRAM verifiers, and checks passwords and access tokens against an
// in-memory copy.
package users

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/xdg-go/scram"

	"github.com/korvet-io/korvet/internal/security"
)

// Mechanism is a SCRAM variant, numbered as in Kafka's protocol.
type Mechanism int8

// The supported mechanisms.
const (
	SHA256 Mechanism = 1
	SHA512 Mechanism = 2
)

// Kafka's bounds for the iterations of a credential.
const (
	MinIterations = 4096
	MaxIterations = 16384
)

const (
	maxNameBytes     = 255
	maxPasswordBytes = 4096
	maxSaltBytes     = 256
	saltEntropy      = 17 // bytes
)

// Valid reports whether m is supported.
func (m Mechanism) Valid() bool { return m == SHA256 || m == SHA512 }

func (m Mechanism) String() string { return fmt.Sprintf("SCRAM-SHA-%d", 256*int(m)) }

// Hash returns the mechanism's hash function.
func (m Mechanism) Hash() scram.HashGeneratorFcn {
	if m == SHA512 {
		return scram.SHA512
	}
	return scram.SHA256
}

// HMAC authenticates a message with the mechanism's hash function.
func (m Mechanism) HMAC(key []byte, message string) []byte {
	h := hmac.New(m.Hash(), key)
	h.Write([]byte(message))
	return h.Sum(nil)
}

func (m Mechanism) sum(data []byte) []byte {
	h := m.Hash()()
	h.Write(data)
	return h.Sum(nil)
}

// ParseMechanism accepts a mechanism's name in any case.
func ParseMechanism(name string) (Mechanism, error) {
	for _, m := range []Mechanism{SHA256, SHA512} {
		if strings.EqualFold(name, m.String()) {
			return m, nil
		}
	}
	return 0, fmt.Errorf("unknown mechanism %q: want %s or %s", name, SHA256, SHA512)
}

// Parameters are the part of a credential that tools display.
type Parameters struct {
	Mechanism  Mechanism `json:"mechanism"`
	Iterations int32     `json:"iterations"`
}

// Credential verifies a password but does not suffice to log in (RFC 5802, section 3).
type Credential struct {
	Parameters
	Salt      []byte `json:"salt"`
	StoredKey []byte `json:"stored_key"`
	ServerKey []byte `json:"server_key"`
	// Prepared is nil if SASLprep does not change the password, or if the tool that set it did not say.
	Prepared *PreparedKeys `json:"prepared,omitempty"`
}

// Change sets or deletes one credential of a user. A user exists while it has a credential.
type Change struct {
	User string
	Parameters
	Delete               bool
	Salt, SaltedPassword []byte
	SaltedPrepared       []byte // of the password after SASLprep; may be empty
}

// SetPassword returns the change that sets a password. SCRAM then accepts it with and without SASLprep.
func SetPassword(user, password string, p Parameters) (Change, error) {
	if password == "" || len(password) > maxPasswordBytes || strings.ContainsAny(password, "\x00\r\n") {
		return Change{}, fmt.Errorf("a password must be one line of 1 to %d bytes", maxPasswordBytes)
	}
	if err := p.validate(); err != nil {
		return Change{}, err
	}
	random := make([]byte, saltEntropy)
	rand.Read(random)
	c := Change{User: user, Parameters: p, Salt: textSalt(random)}
	if err := errors.Join(c.derive(password), c.derivePrepared(password)); err != nil {
		return Change{}, err
	}
	return c, c.Validate()
}

// textSalt formats a salt as Kafka's tools do: 130 random bits in base 36.
func textSalt(random []byte) []byte {
	n := new(big.Int).SetBytes(random[:saltEntropy])
	return n.Rsh(n, 8*saltEntropy-130).Append(nil, 36)
}

func (c *Change) derive(password string) (err error) {
	hash := c.Mechanism.Hash()
	c.SaltedPassword, err = pbkdf2.Key(hash, password, c.Salt, int(c.Iterations), hash().Size())
	return err
}

func (p Parameters) validate() error {
	switch {
	case !p.Mechanism.Valid():
		return errors.New("unknown SCRAM mechanism")
	case p.Iterations < MinIterations || p.Iterations > MaxIterations:
		return fmt.Errorf("iterations must be %d to %d", MinIterations, MaxIterations)
	}
	return nil
}

// CheckName refuses a name that a user cannot have.
func CheckName(name string) error {
	switch {
	case name == "" || len(name) > maxNameBytes || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return fmt.Errorf("a user name must be 1 to %d bytes of UTF-8 without control characters", maxNameBytes)
	case name == security.AnonymousName || name == "*":
		return fmt.Errorf("the user name %s is reserved", name)
	}
	return nil
}

// Validate returns why a credential cannot be stored.
func (c *Change) Validate() error {
	if c.Delete {
		return nil
	}
	if err := CheckName(c.User); err != nil {
		return err
	}

	switch {
	case len(c.Salt) == 0 || len(c.Salt) > maxSaltBytes:
		return fmt.Errorf("a salt must have 1 to %d bytes", maxSaltBytes)
	case len(c.SaltedPassword) == 0:
		return errors.New("the salted password is empty")
	}
	return c.Parameters.validate()
}

// credential derives the verifier. xdg-go/scram does this only from a plain password, which Kafka's protocol does not send.
func (c *Change) credential() Credential {
	return Credential{
		Parameters: c.Parameters, Salt: c.Salt, Prepared: c.preparedKeys(),
		StoredKey: c.Mechanism.sum(c.clientKey()), ServerKey: c.Mechanism.HMAC(c.SaltedPassword, "Server Key"),
	}
}

func (c *Change) clientKey() []byte { return c.Mechanism.HMAC(c.SaltedPassword, "Client Key") }

// Accepts reports whether a SCRAM client key belongs to the credential.
func (c *Credential) Accepts(clientKey []byte) bool {
	return hmac.Equal(c.Mechanism.sum(clientKey), c.StoredKey)
}
