package console

import (
	"cmp"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/admin/quotaadmin"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security/quota"
)

type quotaSummary struct {
	User          string  `json:"user,omitempty"`
	DefaultUser   bool    `json:"default_user,omitempty" doc:"The quota is for each user without one of its own."`
	Client        string  `json:"client_id,omitempty"`
	DefaultClient bool    `json:"default_client_id,omitempty" doc:"The same for client ids."`
	Produce       float64 `json:"producer_byte_rate,omitempty"`
	Fetch         float64 `json:"consumer_byte_rate,omitempty"`
	Request       float64 `json:"request_percentage,omitempty"`
	doubts
}

func summarizeQuota(q quotaadmin.Quota) quotaSummary {
	return quotaSummary{q.User.Name, q.User.Default, q.Client.Name, q.Client.Default,
		q.Limits[quota.Produce], q.Limits[quota.Fetch], q.Limits[quota.Request], doubts{quotaadmin.Warnings(q.Entity)}}
}

func quotaParams() []param {
	return []param{
		{"user", "string", "The user whom the quota is for."},
		{"default_user", "boolean", "Instead, each user without a quota of its own."},
		{"client_id", "string", "The client id that the quota is for."},
		{"default_client_id", "boolean", "Instead, each client id without a quota of its own."},
	}
}

// Path returns the address of the quota in the API.
func (s quotaSummary) Path() string {
	return "/quotas?" + url.Values{
		"user": {s.User}, "default_user": {strconv.FormatBool(s.DefaultUser)},
		"client_id": {s.Client}, "default_client_id": {strconv.FormatBool(s.DefaultClient)},
	}.Encode()
}

// Entity says whom the quota is for.
func (s quotaSummary) Entity() string {
	var parts []string
	add := func(kind, name string, isDefault bool) {
		if isDefault {
			parts = append(parts, "each "+kind)
		} else if name != "" {
			parts = append(parts, kind+" "+visible(name))
		}
	}
	add("user", s.User, s.DefaultUser)
	add("client id", s.Client, s.DefaultClient)
	return strings.Join(parts, " with ")
}

func (q *request) quotaEntity() (e quota.Entity, err error) {
	for name, s := range map[string]*quota.Selector{"user": &e.User, "client_id": &e.Client} {
		s.Name = q.query.Get(name)
		s.Default, err = strconv.ParseBool(cmp.Or(q.query.Get("default_"+name), "false"))
		if err != nil {
			return e, invalid("default_%s must be true or false", name)
		}
		if s.Default && s.Name != "" {
			return e, invalid("give %s or default_%[1]s, not both", name)
		}
	}
	if err := e.Validate(); err != nil {
		return e, invalid("%v", err)
	}
	return e, nil
}

type quotaList struct {
	Quotas []quotaSummary `json:"quotas"`
	Paging paging         `json:"paging"`
}

func listQuotas(q *request) (*quotaList, error) {
	all, err := quotaadmin.List(q.ctx, q.kafka)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(one quotaadmin.Quota) bool {
		return !q.matches(one.User.Name) && !q.matches(one.Client.Name)
	})
	limit := func(kind quota.Kind) func(quotaadmin.Quota) sortKey {
		return func(one quotaadmin.Quota) sortKey { return byNumber(one.Limits[kind]) }
	}
	page, paging, err := sortedPage(q, all, columns[quotaadmin.Quota]{
		"name":    func(one quotaadmin.Quota) sortKey { return byText(one.User.Name) },
		"client":  func(one quotaadmin.Quota) sortKey { return byText(one.Client.Name) },
		"produce": limit(quota.Produce), "consume": limit(quota.Fetch), "request": limit(quota.Request),
	})
	list := &quotaList{[]quotaSummary{}, paging}
	for _, one := range page {
		list.Quotas = append(list.Quotas, summarizeQuota(one))
	}
	return list, err
}

type quotaChange struct {
	Limits map[quota.Kind]*string `json:"limits" doc:"By their names in the list. Rates take units, as in 10MB."`
	trial
}

func parseLimit(kind quota.Kind, text string) (float64, error) {
	if kind == quota.Request {
		percent, err := strconv.ParseFloat(units.Trim(strings.TrimSuffix(units.Trim(text), "%")), 64)
		if err != nil || math.IsInf(percent, 0) {
			return 0, invalid("%s must be a number", kind)
		}
		return percent, nil
	}
	bytes, err := units.ParseSize(strings.TrimSuffix(units.Trim(text), "/s"))
	if err != nil {
		return 0, invalid("%s %v", kind, err)
	}
	return float64(bytes), nil
}

// alterQuota returns the limits that it has set.
func alterQuota(q *request, change quotaChange) (_ quotaSummary, err error) {
	wanted := quotaadmin.Quota{Limits: map[quota.Kind]float64{}}
	wanted.Entity, err = q.quotaEntity()
	if err != nil {
		return quotaSummary{}, err
	}
	if len(change.Limits) == 0 {
		return quotaSummary{}, invalid("nothing to change: give at least one limit")
	}
	for kind, text := range change.Limits {
		if !kind.Known() {
			return quotaSummary{}, invalid("unknown limit %q: see %s/openapi.yaml", kind, apiPrefix)
		}
		if text == nil {
			wanted.Limits[kind] = 0 // removes the limit
			continue
		}
		limit, err := parseLimit(kind, *text)
		if err != nil {
			return quotaSummary{}, err
		}
		if err := kind.Validate(limit); err != nil {
			return quotaSummary{}, invalid("%v", err)
		}
		wanted.Limits[kind] = limit
	}
	if change.ValidateOnly {
		return summarizeQuota(wanted), nil
	}
	return summarizeQuota(wanted), quotaadmin.Alter(q.ctx, q.kafka, wanted)
}

// deleteQuota returns the limits that it has removed.
func deleteQuota(q *request) (quotaSummary, error) {
	entity, err := q.quotaEntity()
	if err != nil {
		return quotaSummary{}, err
	}
	all, err := quotaadmin.List(q.ctx, q.kafka)
	i := slices.IndexFunc(all, func(one quotaadmin.Quota) bool { return one.Entity == entity })
	if i < 0 {
		return quotaSummary{}, cmp.Or(err, failure(http.StatusNotFound, "there is no such quota"))
	}
	none := map[quota.Kind]float64{quota.Produce: 0, quota.Fetch: 0, quota.Request: 0}
	return summarizeQuota(all[i]), quotaadmin.Alter(q.ctx, q.kafka, quotaadmin.Quota{Entity: entity, Limits: none})
}
