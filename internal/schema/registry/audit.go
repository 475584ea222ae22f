package registry

import (
	"context"
	"errors"
	"strconv"

	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/audit"
)

// change begins an audit entry about a subject or schemastore.Global, for the caller in ctx.
func change(ctx context.Context, action, subject string) audit.Entry {
	origin := audit.By(security.CallerFrom(ctx), "schema registry")
	if subject == schemastore.Global {
		return origin.Changed(action, "registry", "")
	}
	return origin.Changed(action, "subject", subject)
}

// record writes an entry with the code of an error, because its message may quote a schema. The authorizer has recorded
// a denial.
func (r *Registry) record(e audit.Entry, err error) {
	if _, denied := errors.AsType[*acl.DeniedError](err); denied {
		return
	}

	if refusal, ok := errors.AsType[*Error](err); ok {
		e = e.FailedWith("error " + strconv.Itoa(int(refusal.Code)))
	} else if err != nil {
		e = e.FailedWith("the registry is unavailable")
	}
	r.opt.Audit.Record(e)
}

// withVersionDetails adds a version's number and id, unless it is the zero Version of a failure.
func withVersionDetails(e audit.Entry, v schemastore.Version) audit.Entry {
	if v.Number == 0 {
		return e
	}
	return e.With("version", strconv.Itoa(int(v.Number))).With("schema_id", strconv.Itoa(int(v.ID)))
}
