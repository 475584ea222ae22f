package console

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/web"
)

type credentials struct {
	User     string `json:"user"`
	Password string `json:"password"`
}

type session struct {
	User      string `json:"user"`
	ExpiresMs int64  `json:"expires" doc:"Unix milliseconds."`
}

type loggedOut struct{}

// anonymous marks an operation that runs before a login. It gets no cluster, rights or Kafka client, and takes none of
// the slots that logged-in callers wait for.
func anonymous(op operation) operation {
	op.anonymous = true
	return op
}

func logIn(q *request, c credentials) (*session, error) {
	if q.opt.Auth == nil {
		return nil, invalid("this broker has no authentication, so there is no need to log in")
	}
	expires, err := q.opt.Auth.LogIn(q.w, q.http, c.User, c.Password)
	if errors.Is(err, security.ErrUnavailable) {
		return nil, err
	} else if err != nil {
		return nil, failure(http.StatusUnauthorized, "%v", err)
	}
	return &session{c.User, expires.UnixMilli()}, nil
}

func logOut(q *request) (loggedOut, error) {
	if q.opt.Auth == nil {
		return loggedOut{}, nil
	}
	if err := q.opt.Auth.LogOut(q.w, q.http); err != nil {
		return loggedOut{}, fmt.Errorf("this browser is logged out, but a copy of its session would stay valid: %w", err)
	}
	return loggedOut{}, nil
}

// loginPage is the argument of the login page.
type loginPage struct {
	HasSignOn bool
	Problem   string // of a single sign-on
}

func (c *Console) serveLogin(w http.ResponseWriter, r *http.Request) {
	if c.opt.Auth == nil {
		redirect(w, r, "/")
		return
	}
	c.renderLogin(w, r, http.StatusOK, "")
}

func (c *Console) renderLogin(w http.ResponseWriter, r *http.Request, status int, problem string) {
	data := loginPage{HasSignOn: c.opt.Auth.SignOn != nil, Problem: problem}
	c.render(w, r, status, view{Page: "login", Title: "Log in", Query: r.URL.Query(), Data: data})
}

// serveSignOn serves a step of single sign-on. A failure leads to the login page, where local users can still log in.
func (c *Console) serveSignOn(step func(http.ResponseWriter, *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if c.opt.Auth == nil || c.opt.Auth.SignOn == nil {
			redirect(w, r, web.LoginPath)
			return
		}

		err := checkAccountFormat(c.opt.Cluster())
		if err == nil {
			err = step(w, r)
		}
		if _, isRefused := errors.AsType[*security.LoginError](err); isRefused {
			c.renderLogin(w, r, http.StatusForbidden, err.Error())
		} else if err != nil {
			c.renderLogin(w, r, describeError(err).Code, err.Error())
		}
	}
}

func (c *Console) finishSignOn(w http.ResponseWriter, r *http.Request) error {
	return c.opt.Auth.FinishSignOn(w, r, c.opt.Cluster().hasOtherBrokers())
}

func (c *Cluster) hasOtherBrokers() bool { return len(c.Metadata.Cluster.Nodes()) > 1 }

// checkAccountFormat fails while users' records cannot have accounts and personal passwords.
func checkAccountFormat(cluster *Cluster) error {
	if cluster == nil {
		return errStarting
	}
	if err := cluster.Metadata.Schema().Require(topicconfig.Accounts); err != nil {
		return failure(http.StatusConflict, "%v", err)
	}
	return nil
}
