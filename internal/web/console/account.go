package console

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/users"
	"github.com/korvet-io/korvet/internal/web"
)

// personalPassword is users.Password in the API.
type personalPassword struct {
	ID      string `json:"id"`
	Label   string `json:"label"`
	Created int64  `json:"created" doc:"Unix milliseconds."`
	Expires int64  `json:"expires" doc:"Unix milliseconds."`
}

type account struct {
	User        string             `json:"user"`
	Groups      []string           `json:"groups"`
	Passwords   []personalPassword `json:"passwords" doc:"The personal passwords that have not expired."`
	MaxLifetime int64              `json:"max_password_lifetime" doc:"Milliseconds."`
}

var errNoAccounts = invalid("this broker has no authentication, so there are no accounts")

func getAccount(q *request) (*account, error) {
	if q.opt.Auth == nil {
		return nil, errNoAccounts
	}

	principal := security.CallerFrom(q.ctx).Principal
	passwords, err := q.opt.Auth.Users().Passwords(q.ctx, principal.Name())
	a := &account{
		User: principal.Name(), Groups: slices.AppendSeq([]string{}, principal.Groups()), Passwords: []personalPassword{},
		MaxLifetime: q.opt.MaxPasswordLifetime.Milliseconds(),
	}
	for _, p := range passwords {
		a.Passwords = append(a.Passwords, personalPassword(p))
	}
	return a, err
}

type accountView struct {
	*account
	PostgresURL string // empty if the port is off
}

func accountPage(q *request) (accountView, error) {
	a, err := getAccount(q)
	return accountView{a, q.postgresURL()}, err
}

type passwordRequest struct {
	Label    string `json:"label" doc:"What the password is for."`
	Lifetime string `json:"lifetime" doc:"Such as 12h or 30d. By default the longest that is allowed."`
}

type createdPassword struct {
	personalPassword
	Password string `json:"password" doc:"It is not shown again."`
}

// ownUser returns the name of a caller who may change its personal passwords. That takes a session, which neither one of
// those passwords nor a token can start.
func (q *request) ownUser() (string, error) {
	if q.opt.Auth == nil {
		return "", errNoAccounts
	}
	if !web.HasSession(q.ctx) {
		return "", failure(http.StatusForbidden, "personal passwords are changed in a session: log in on the console's login page")
	}
	return security.CallerFrom(q.ctx).Principal.Name(), checkAccountFormat(q.Cluster)
}

func createPassword(q *request, r passwordRequest) (*createdPassword, error) {
	user, err := q.ownUser()
	if err != nil {
		return nil, err
	}
	lifetime, err := parseLifetime(units.Trim(r.Lifetime), q.opt.MaxPasswordLifetime)
	if err != nil {
		return nil, err
	}

	store := q.opt.Auth.Users()
	label := units.Trim(r.Label)
	created, secret, err := store.CreatePassword(q.ctx, user, label, lifetime)
	if refusal, isRefused := errors.AsType[users.Refusal](err); isRefused {
		return nil, invalid("%v", refusal)
	}
	q.recordChange("create", "personal password", label, err)
	if err != nil {
		return nil, err
	}

	if q.hasOtherBrokers() {
		store.AwaitPropagation(q.ctx)
	}
	return &createdPassword{personalPassword(created), secret}, nil
}

func parseLifetime(text string, longest time.Duration) (time.Duration, error) {
	if text == "" {
		return longest, nil
	}

	lifetime, err := units.ParseDuration(text)
	if err != nil || lifetime < time.Second || lifetime > longest {
		return 0, invalid("the lifetime must be a duration with a unit, such as 12h or 30d, of at most %s",
			formatMillis(float64(longest.Milliseconds())))
	}
	return lifetime, nil
}

func revokePassword(q *request) (personalPassword, error) {
	user, err := q.ownUser()
	if err != nil {
		return personalPassword{}, err
	}

	revoked, err := q.opt.Auth.Users().RevokePassword(q.ctx, user, q.http.PathValue("id"))
	if errors.Is(err, users.ErrNoPassword) {
		return personalPassword{}, failure(http.StatusNotFound, "%v", err)
	}
	q.recordChange("delete", "personal password", revoked.Label, err)
	return personalPassword(revoked), err
}
