package console

import (
	"errors"
	"net/http"
	"slices"

	"github.com/korvet-io/korvet/internal/admin/useradmin"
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
		list.Users = append(list.Users, userSummary{u, q.ACLs.IsSuperUser(u.Principal())})
	}
	return list, err
}

type changedUser struct {
	User string `json:"user"`
	doubts
}

type newUser struct {
	credentials
	ACLs string `json:"acls" doc:"keep or delete. It is required if ACLs allow something to this name already."`
	trial
}

type newPassword struct {
	Password string `json:"password"`
}

func verifiers(name, password string) ([]users.Change, error) {
	changes, err := users.SetDefaultPassword(name, password)
	if err != nil {
		return nil, invalid("%v", err)
	}
	return changes, nil
}

func createUser(q *request, c newUser) (changedUser, error) {
	name, warnings := useradmin.ParseName(c.User)
	changes, err := verifiers(name, c.Password)
	if err != nil {
		return changedUser{}, err
	}
	choice, err := useradmin.ParseChoice(c.ACLs)
	if err != nil {
		return changedUser{}, invalid("acls %v", err)
	}

	if c.ValidateOnly {
		err = useradmin.CheckCreation(q.ctx, q.directory(), name, choice)
	} else {
		err = useradmin.Create(q.ctx, q.directory(), name, changes, choice)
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
	choice, err := useradmin.ParseChoice(q.query.Get("acls"))
	if err != nil {
		return changedUser{}, invalid("acls %v", err)
	}
	return userResult(name, useradmin.Delete(q.ctx, q.directory(), name, choice))
}

func userResult(name string, err error) (changedUser, error) {
	_, needsChoice := errors.AsType[*useradmin.GrantsError](err)
	switch {
	case needsChoice:
		err = failure(http.StatusConflict, "%v: choose whether to keep or delete these ACLs", err)
	case errors.Is(err, useradmin.ErrExists):
		err = failure(http.StatusConflict, "user %q already exists", name)
	case errors.Is(err, useradmin.ErrUnknown):
		err = failure(http.StatusNotFound, "there is no user %q", name)
	}
	return changedUser{User: name}, err
}
