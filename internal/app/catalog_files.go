package app

import (
	"errors"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/internal/web"
	"github.com/korvet-io/korvet/internal/web/tablefiles"
)

// revocableLifetime is the least lifetime of credentials that end with their login anyway. Most engines cannot renew
// them during a query.
const revocableLifetime = 12 * time.Hour

var (
	errFilesOff      = errors.New("korvet.storage.remote.catalog.serve-files is false")
	errFilesOfWorker = errors.New("this process is a storage worker: use a broker's HTTP port")
	errFilesForToken = errors.New("the catalog's token gives no access to records: log in as a user")
	errFilesNoRoute  = errors.New("no Kafka listener would accept it at this address and with this login: " +
		"see korvet.broker.host and the listeners' authentication")
	errBucketNeedsConsent = errors.New("this cluster is not known to have always served its bucket, whose tables can hold " +
		"rows that have left their topics: to open them to those who may read a topic, " +
		"set korvet.storage.remote.catalog.serve-files=always")
)

// filePolicy decides who gets credentials for the files of tables, beyond the ACLs. It admits only those
// who can also read records from this process, through a Kafka listener or the console.
type filePolicy struct {
	cfg       *config.Config
	listeners []kafkaListener
	// alwaysServed reports whether the cluster has served its tables from its first start.
	alwaysServed func() bool
	// standing is users.Store.Standing.
	standing func(user, passwordID string) (users.Standing, error)
}

// login implements tablefiles.Settings.Login. Credentials end when the password or the catalog's token changes, and
// when authentication is turned on.
func (p filePolicy) login(caller security.Caller) (tablefiles.Login, error) {
	lifetime := max(p.cfg.Login.TokenLifetime, revocableLifetime)
	if !p.cfg.AuthenticatesHTTP() {
		return tablefiles.Login{Stamp: "token " + p.cfg.Storage.Remote.Catalog.Token, Lifetime: lifetime, Principal: caller.Principal}, nil
	}

	// The broker does not learn when a token's issuer or a certificate authority removes a user, or changes its groups.
	standing, err := p.standing(caller.Principal.Name(), caller.PasswordID)
	if !standing.HasAccess || standing.Principal != caller.Principal {
		lifetime = p.cfg.Login.TokenLifetime
	}
	return tablefiles.Login{Stamp: "user " + standing.Stamp, Lifetime: lifetime, Principal: standing.Principal}, err
}

// admit implements tablefiles.Settings.Admit.
func (p filePolicy) admit(r *http.Request) error {
	accepts := func(l kafkaListener) bool { return reaches(r, l) && p.couldLogIn(r, l) }

	switch {
	case p.cfg.Storage.Remote.Catalog.ServeFiles == "false":
		return errFilesOff
	case !p.cfg.Broker.Enabled:
		return errFilesOfWorker
	case security.CallerFrom(r.Context()).Principal == security.User(web.SharedTokenUser):
		return errFilesForToken
	case !p.cfg.Console.Enabled && !slices.ContainsFunc(p.listeners, accepts):
		return errFilesNoRoute
	case p.needsConsent():
		return errBucketNeedsConsent
	}
	return nil
}

// needsConsent reports whether serving would open the history and the old snapshots in a bucket, which so far only
// the holders of its keys may have been able to read.
func (p filePolicy) needsConsent() bool {
	remote := &p.cfg.Storage.Remote
	inBucket := remote.Path != "" && !tablefiles.InDirectory(remote.Path)
	return inBucket && remote.Catalog.ServeFiles != "always" && !p.alwaysServed()
}

// reaches reports whether a listener is bound to an address that the client of a request can connect to.
func reaches(r *http.Request, l kafkaListener) bool {
	bound := l.socket.Addr().(*net.TCPAddr).IP
	if bound.IsUnspecified() {
		return true
	}

	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return ok && !endpoint.IsProxied(r) && (local.IP.Equal(bound) || local.IP.IsLoopback())
}

// couldLogIn reports whether a listener takes the kind of credentials that a request came with.
func (p filePolicy) couldLogIn(r *http.Request, l kafkaListener) bool {
	hasCertificate := r.TLS != nil && len(r.TLS.VerifiedChains) > 0
	trusted := hasCertificate && l.TLS.TrustCertFile == p.cfg.HTTP.TLS.TrustCertFile
	if l.TLS.ClientAuthRequired && !trusted {
		return false
	}
	if !l.SASL.Enabled {
		return true
	}

	proof := web.ProofOf(r.Context())
	return slices.ContainsFunc(l.SASL.Names(), func(mechanism string) bool {
		if mechanism == "OAUTHBEARER" {
			return proof == web.ProviderToken
		}
		return proof == web.Password && mechanism != security.GSSAPIMechanism
	})
}
