package console

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/korvet-io/korvet/internal/security"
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

func (c *Console) serveLogin(w http.ResponseWriter, r *http.Request) {
	if c.opt.Auth == nil {
		redirect(w, r, "/")
		return
	}
	c.render(w, r, http.StatusOK, view{Page: "login", Title: "Log in"})
}
