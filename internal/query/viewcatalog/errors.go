package viewcatalog

import (
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/query/engine"
)

// The causes of errors for which PostgreSQL has its own codes.
var (
	ErrExists    = errors.New("the name is taken")
	ErrMissing   = errors.New("there is no such view or index")
	ErrWrongKind = errors.New("the name is of another kind of relation")
	ErrInUse     = errors.New("other views use the view")
	ErrBadValue  = errors.New("a name or an option is not valid")
	ErrConflict  = errors.New("another transaction has changed the view")
	ErrNotFilled = errors.New("the materialized view has no result yet")
)

func invalid(cause error, format string, args ...any) *engine.Error {
	return &engine.Error{Kind: engine.Invalid, Message: fmt.Sprintf(format, args...), Cause: cause}
}

func unavailable(cause error) *engine.Error {
	return &engine.Error{Kind: engine.Unavailable, Message: cause.Error(), Cause: cause}
}

func denied(view string, cause error) *engine.Error {
	return &engine.Error{Kind: engine.Denied, Message: fmt.Sprintf("permission denied for view %s: %v", view, cause), Cause: cause}
}

// asEngineError returns nil for nil, and takes an error of any other type for one that may pass.
func asEngineError(err error) error {
	if _, isWorded := errors.AsType[*engine.Error](err); isWorded || err == nil {
		return err
	}
	return unavailable(err)
}

// within is engine.Error.Within for any error, or nil.
func within(view string, err error) error {
	failed, ok := errors.AsType[*engine.Error](asEngineError(err))
	if !ok {
		return nil
	}
	return failed.Within(view)
}
