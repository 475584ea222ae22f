package api

import (
	"context"

	"github.com/korvet-io/korvet/internal/security/users"
)

// noUsers accepts changes and stays empty. Package app tests these APIs with the real store.
type noUsers struct{}

func (noUsers) List(context.Context) (map[string]*users.Description, error)     { return nil, nil }
func (noUsers) Apply(context.Context, []users.Change) (map[string]error, error) { return nil, nil }
func (noUsers) AwaitPropagation(context.Context)                                {}
