package console

import (
	"errors"
	"net/http"
	"slices"

	"github.com/korvet-io/korvet/internal/admin/useradmin"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/users"
)

type userSummary struct {
	useradmin.User
	SuperUser bool `json:"super_user"`
}

type userList struct {
	Users         []userSummary `json:"users"`
	Authenticated bool          `json:"authentication" doc:"Whether this broker requires a login."`
	Paging        paging        `json:"paging"`
}

func (q *request) directory() useradmin.Directory { return useradmin.Broker{Client: q.kafka} }

func listUsers(q *request) (*userList, error) {
	all, err := useradmin.List(q.ctx, q.directory())
	if err != nil {
		return nil, err
	}
	page, paging, err := sortedPage(q, slices.DeleteFunc(all, func(u useradmin.User) bool { return !q.matches(u.Name) }),
		columns[useradmin.User]{"name": func(u useradmin.User) sortKey { return byText(u.Name) }})
	list := &userList{[]userSummary{}, q.opt.Auth != nil, paging}
	for _, u := range page {
		list.Users = append(list.Users, userSummary{u, q.ACLs.IsSuperUser(security.User(u.Name))})
	}
	return list, err
}

type changedUser struct {
	User string `json:"user"`
	doubts
}

type newUser struct {
	credentials
	trial
}

type newPassword struct {
	Password string `json:"password"`
}

// verifiers derives a credential for each SCRAM mechanism, as `korvet users` does by default.
func verifiers(name, password string) (changes []users.Change, _ error) {
	for _, m := range []users.Mechanism{users.SHA256, users.SHA512} {
		change, err := users.SetPassword(name, password, users.Parameters{Mechanism: m, Iterations: users.MinIterations})
		if err != nil {
			return nil, invalid("%v", err)
		}
		changes = append(changes, change)
	}
	return changes, nil
}

func createUser(q *request, c newUser) (changedUser, error) {
	name, warnings := useradmin.ParseName(c.User)
	changes, err := verifiers(name, c.Password)
	if err == nil && !c.ValidateOnly {
		err = useradmin.Create(q.ctx, q.directory(), name, changes)
	}
	created, err := userResult(name, err)
	created.Warnings = warnings
	return created, err
}

func setPassword(q *request, p newPassword) (changedUser, error) {
	name := nameInPath(q.http, "user")
	changes, err := verifiers(name, p.Password)
	if err == nil {
		err = useradmin.Replace(q.ctx, q.directory(), name, changes)
	}
	return userResult(name, err)
}

func deleteUser(q *request) (changedUser, error) {
	name := nameInPath(q.http, "user")
	return userResult(name, useradmin.Replace(q.ctx, q.directory(), name, nil))
}

func userResult(name string, err error) (changedUser, error) {
	switch {
	case errors.Is(err, useradmin.ErrExists):
		err = failure(http.StatusConflict, "user %q already exists", name)
	case errors.Is(err, useradmin.ErrUnknown):
		err = failure(http.StatusNotFound, "there is no user %q", name)
	}
	return changedUser{User: name}, err
}
