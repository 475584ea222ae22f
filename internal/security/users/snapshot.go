package users

import (
	"bytes"
	"crypto/rand"
	"crypto/sha3"
	"encoding/binary"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/security"
)

// The fields of the Redis hash.
const (
	userPrefix  = "user:"
	secretField = "secret" // keys access tokens and decoy salts
)

// anyMechanism selects a user's most recently set credential.
const anyMechanism Mechanism = 0

type user struct {
	ID          string       `json:"id"`          // distinguishes a user from a deleted one of the same name
	Credentials []Credential `json:"credentials"` // newest first
	LoggedOut   loggedOut    `json:"logged_out,omitzero"`

	Passwords []personalPassword `json:"passwords,omitempty"`
	// Account is set if the user signs in through the provider. Nobody knows the password of its Credentials, which give
	// the salts of its personal passwords.
	Account *account `json:"account,omitempty"`

	// Only the users of a snapshot have these.
	record    string
	principal security.Principal
	verified  sync.Map // the client keys of correct passwords, by a keyed hash of the password
}

// refusal returns why a correct password or session gives no access now, or "".
func (u *user) refusal(passwordID string, now time.Time) string {
	if u.Account != nil && !u.Account.isActive(now) {
		return "the provider no longer confirms the user, who must sign in to the console again"
	}
	if passwordID == "" {
		return ""
	}

	isInForce := func(p personalPassword) bool { return p.ID == passwordID && !p.hasExpired(now) }
	if !slices.ContainsFunc(u.Passwords, isInForce) {
		return "the personal password has expired"
	}
	return ""
}

func (u *user) encode() (string, error) {
	encoded, err := json.Marshal(u)
	return string(encoded), err
}

// decodeUser returns nil unless value is a usable record.
func decodeUser(value string) *user {
	var u user
	if json.Unmarshal([]byte(value), &u) != nil || !usable(u.Credentials) {
		return nil
	}
	return &u
}

func usable(credentials []Credential) bool {
	damaged := func(c Credential) bool { return c.validate() != nil || len(c.StoredKey) != c.Mechanism.Hash()().Size() }
	return len(credentials) > 0 && !slices.ContainsFunc(credentials, damaged)
}

// snapshot is the decoded hash.
type snapshot struct {
	secret      []byte
	users       map[string]*user
	byMechanism map[Mechanism][]Credential // in the order of the users' names
}

// newSnapshot skips damaged records, so that one of them locks out only its own user. It takes unchanged users from the
// previous snapshot, which keeps their verified passwords.
func newSnapshot(fields map[string]string, previous *snapshot, log *slog.Logger) *snapshot {
	s := &snapshot{secret: []byte(fields[secretField]), users: map[string]*user{}, byMechanism: map[Mechanism][]Credential{}}
	if len(s.secret) == 0 {
		s.secret = []byte(rand.Text())
	}
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		name, ok := strings.CutPrefix(field, userPrefix)
		if !ok {
			continue
		}
		u := previous.users[name]
		if u == nil || u.record != fields[field] {
			u = loadUser(name, fields[field])
		}
		if u == nil {
			log.Error("ignoring a damaged user record: create the user again", "user", name)
			continue
		}
		s.users[name] = u
		s.byMechanism[anyMechanism] = append(s.byMechanism[anyMechanism], u.Credentials[0])
		for _, c := range u.Credentials {
			s.byMechanism[c.Mechanism] = append(s.byMechanism[c.Mechanism], c)
		}
	}
	return s
}

// loadUser is decodeUser for a snapshot.
func loadUser(name, record string) *user {
	u := decodeUser(record)
	if u == nil {
		return nil
	}

	u.record = record
	u.principal = security.User(name)
	if u.Account != nil {
		u.principal = u.principal.InGroups(u.Account.Groups)
	}
	return u
}

// lookup returns a user's credential, or nil and a decoy. Both cases do the same work.
func (s *snapshot) lookup(name string, m Mechanism) (*user, Credential) {
	decoy := s.decoy(name, m)
	if u := s.users[name]; u != nil {
		for _, c := range u.Credentials {
			if c.Mechanism == m || m == anyMechanism {
				return u, c
			}
		}
	}
	return nil, decoy
}

// decoy makes up a credential that no password matches. SCRAM shows the salt and iterations to anybody, so they imitate those
// of a real user and are the same on every broker.
func (s *snapshot) decoy(name string, m Mechanism) Credential {
	seed := SHA256.HMAC(s.secret, "decoy\x00"+m.String()+"\x00"+name)
	model := Credential{Parameters: Parameters{max(m, SHA256), MinIterations}}
	if all := s.byMechanism[m]; len(all) > 0 {
		model = all[binary.BigEndian.Uint32(seed)%uint32(len(all))]
	}
	salt := sha3.SumSHAKE256(seed, max(len(model.Salt), saltEntropy))
	if bytes.ContainsFunc(model.Salt, func(r rune) bool { return (r < '0' || r > '9') && (r < 'a' || r > 'z') }) {
		salt = salt[:len(model.Salt)]
	} else {
		salt = textSalt(salt)
	}
	key := make([]byte, model.Mechanism.Hash()().Size())
	return Credential{Parameters: model.Parameters, Salt: salt, StoredKey: key, ServerKey: key}
}
