package tablefiles

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/security"
)

const (
	// region is given to engines because they need one. Signatures may name any.
	region = "us-east-1"
	// maxSkew is how far a request's time may be from the broker's, as in S3. It limits the replay of a request.
	maxSkew = 15 * time.Minute
)

// ErrNotAdmitted wraps the errors of Settings.Admit.
var ErrNotAdmitted = errors.New("the table's files are not served to this client")

var (
	errStarting     = errors.New("the broker is starting: its tables are not loaded yet")
	errUnsigned     = denied("sign the request with the credentials that " + endpoint.ServedCatalog + " sends with a table")
	errBadSignature = problem{
		http.StatusForbidden, "SignatureDoesNotMatch",
		"the credentials are wrong or revoked, or a proxy has changed the request: load the table again",
	}
)

// Login is the state of a principal's login.
type Login struct {
	// Stamp is the same on every broker. When it changes, the principal's credentials stop working.
	Stamp string
	// Lifetime is how long new credentials last.
	Lifetime time.Duration
	// Principal is the user with the groups that the broker knows it to be in now.
	Principal security.Principal
}

// grant is the content of an access key id. Its secret key is a MAC of that id, so brokers store nothing about it.
type grant struct {
	User    string    `json:"u"`
	Topic   uuid.UUID `json:"t"`
	Folder  string    `json:"f"`
	Expires int64     `json:"e"` // in Unix seconds
	// Password is the id of the personal password with which the user has logged in, if any.
	Password string `json:"p,omitempty"`
	// Groups are those of a provider's token. They are nil, not empty, if Login.Principal has the user's groups.
	Groups []string `json:"g,omitzero"`
}

func secretKey(key []byte, keyID string, login Login) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(keyID + "\x00" + login.Stamp))
	return hex.EncodeToString(mac.Sum(nil))
}

// Vend returns the properties with which an engine reads one table. r is the catalog request that has loaded it, whose
// caller must have the right to read the topic. Errors other than ErrNotAdmitted are temporary.
func (s *Server) Vend(r *http.Request, table metadata.Table) (map[string]string, error) {
	if !endpoint.IsQuery(r.Context()) {
		if err := s.settings.Admit(r); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrNotAdmitted, err)
		}
	}

	caller := security.CallerFrom(r.Context())
	login, err := s.settings.Login(caller)
	if err != nil {
		return nil, err
	}
	key, err := s.key.ensure(r.Context(), s.settings.Tier())
	if err != nil {
		return nil, err
	}
	key = s.completeKey(r.Context(), s.settings.Tier(), key)

	g := grant{
		User: caller.Principal.Name(), Password: caller.PasswordID, Topic: table.TopicID, Folder: path.Base(table.Location),
		Expires: s.settings.Now().Add(login.Lifetime).Unix(),
	}
	if caller.Principal != login.Principal {
		g.Groups = slices.AppendSeq([]string{}, caller.Principal.Groups())
	}
	encoded, err := json.Marshal(g)
	if err != nil {
		return nil, fmt.Errorf("encode credentials: %w", err)
	}
	keyID := base64.RawURLEncoding.EncodeToString(encoded)

	return map[string]string{
		"s3.endpoint":          endpoint.Origin(r).String() + endpoint.PublicPath(r, "/"), // ClickHouse needs the slash.
		"s3.path-style-access": "true",
		"s3.region":            region,
		"client.region":        region,
		"s3.access-key-id":     keyID,
		"s3.secret-access-key": secretKey(key, keyID, login),
		"s3.session-token":     "unused", // Trino ignores keys that come without a token.
	}, nil
}

// authenticate returns the grant whose credentials have signed a request, and whose rights apply.
func (s *Server) authenticate(r *http.Request) (g grant, who security.Principal, _ error) {
	hasCertificate := r.TLS != nil && len(r.TLS.VerifiedChains) > 0
	if s.settings.RequireCertificate && !hasCertificate && !endpoint.IsQuery(r.Context()) {
		return g, who, denied("a client certificate is required")
	}
	signed, ok := parseSignature(r.Header)
	if !ok {
		return g, who, errUnsigned
	}
	encoded, err := base64.RawURLEncoding.DecodeString(signed.keyID)
	if err != nil || json.Unmarshal(encoded, &g) != nil {
		return g, who, errUnsigned
	}

	tier := s.settings.Tier()
	if tier == nil {
		return g, who, errStarting
	}
	key, err := s.key.load(r.Context(), tier)
	if errors.Is(err, objstore.ErrNotFound) {
		return g, who, errBadSignature
	} else if err != nil {
		return g, who, err
	}
	key = s.completeKey(r.Context(), tier, key)

	login, err := s.settings.Login(security.Caller{Principal: security.User(g.User), PasswordID: g.Password})
	if err != nil {
		return g, who, err
	}

	switch now := s.settings.Now(); {
	case !signed.matches(r, secretKey(key, signed.keyID, login)):
		return g, who, errBadSignature
	case now.Unix() >= g.Expires:
		return g, who, problem{
			http.StatusBadRequest, "ExpiredToken",
			"the credentials have expired: load the table again, or raise korvet.http.token-lifetime for longer queries",
		}
	case now.Sub(signed.at).Abs() > maxSkew:
		return g, who, problem{
			http.StatusForbidden, "RequestTimeTooSkewed",
			"the clocks of the client and the broker differ by more than " + maxSkew.String(),
		}
	}

	if g.Groups != nil {
		return g, security.User(g.User).InGroups(g.Groups), nil
	}
	return g, login.Principal, nil
}
