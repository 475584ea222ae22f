package web

import (
	"errors"
	"net/http"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// onCluster serves next only to callers that may perform an operation on the cluster.
func (o *Options) onCluster(op acl.Operation, next http.HandlerFunc) http.HandlerFunc {
	if o.Access == nil {
		return next
	}
	return func(w http.ResponseWriter, r *http.Request) {
		access, err := o.Access(r.Context())
		if err != nil {
			writeText(w, http.StatusServiceUnavailable, err.Error())
			return
		}
		if err := access.Check(r.Pattern, op, acl.Cluster, acl.ClusterName); err != nil {
			writeText(w, http.StatusForbidden, err.Error())
			return
		}
		next(w, r)
	}
}

// metrics protects the metrics, which name every topic and group.
func (o *Options) metrics() http.Handler {
	switch {
	case o.Auth == nil:
		return o.Metrics
	case o.Auth.AnonymousMetrics:
		return o.metricsForAnyone()
	}
	return o.onCluster(acl.Describe, o.Metrics.ServeHTTP)
}

// metricsForAnyone serves the public metrics without a login. A scraper whose login cannot be checked gets them too,
// because that happens while Redis is down, when they are needed most.
func (o *Options) metricsForAnyone() http.Handler {
	withLogin := func(w http.ResponseWriter, r *http.Request) {
		if o.Access != nil {
			if _, err := o.Access(r.Context()); err != nil {
				o.PublicMetrics.ServeHTTP(w, r)
				return
			}
		}
		o.onCluster(acl.Describe, o.Metrics.ServeHTTP)(w, r)
	}

	withoutLogin := func(w http.ResponseWriter, r *http.Request, err error) {
		if errors.Is(err, security.ErrUnavailable) {
			o.PublicMetrics.ServeHTTP(w, r)
			return
		}
		rejectRequest(w, r, err)
	}

	require := o.Auth.require(http.HandlerFunc(withLogin), o.Auth.checkRequest, withoutLogin)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "" && !hasCertificate(r) { // This is no failed login.
			o.PublicMetrics.ServeHTTP(w, r)
			return
		}
		require.ServeHTTP(w, r)
	})
}
