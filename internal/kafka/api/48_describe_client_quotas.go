package api

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/quota"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// DescribeClientQuotas (key 48), versions 0 to 1 (KIP-546).

// The types of quota entities.
const userEntity, clientEntity, ipEntity = "user", "client-id", "ip"

func (h *securityHandler) describeClientQuotas(c *call, req *kmsg.DescribeClientQuotasRequest) kmsg.Response {
	var all map[quota.Entity]map[quota.Kind]float64
	err := checkQuotaFilter(req.Components)
	if err == nil {
		all, err = h.quotas.List(c.ctx)
	}
	if err != nil {
		return failedWhole(req, errorCode(err), errorMessage(err))
	}
	resp := kmsg.NewPtrDescribeClientQuotasResponse()
	resp.Entries = []kmsg.DescribeClientQuotasResponseEntry{} // null is sent only with an error
	for entity, values := range all {
		entry := kmsg.DescribeClientQuotasResponseEntry{Entity: entityParts(entity)}
		if !matchesQuotaFilter(entry.Entity, req) {
			continue
		}
		for _, kind := range slices.Sorted(maps.Keys(values)) {
			entry.Values = append(entry.Values, kmsg.DescribeClientQuotasResponseEntryValue{
				Key: string(kind), Value: values[kind],
			})
		}
		resp.Entries = append(resp.Entries, entry)
	}
	return resp
}

type entityPart = kmsg.DescribeClientQuotasResponseEntryEntity

// entityParts encodes an entity. A null name is the default.
func entityParts(e quota.Entity) (parts []entityPart) {
	if e.User.Present() {
		parts = append(parts, entityPart{Type: userEntity, Name: nullIfEmpty(e.User.Name)})
	}
	if e.Client.Present() {
		parts = append(parts, entityPart{Type: clientEntity, Name: nullIfEmpty(e.Client.Name)})
	}
	return parts
}

func matchesQuotaFilter(parts []entityPart, req *kmsg.DescribeClientQuotasRequest) bool {
	for _, c := range req.Components {
		if !slices.ContainsFunc(parts, func(p entityPart) bool {
			sameName := (p.Name == nil) == (c.MatchType == kmsg.QuotasMatchTypeDefault) &&
				pointer.OrZero(p.Name) == pointer.OrZero(c.Match)
			return p.Type == c.EntityType && (c.MatchType == kmsg.QuotasMatchTypeAny || sameName)
		}) {
			return false
		}
	}
	return !req.Strict || len(parts) == len(req.Components)
}

func checkQuotaFilter(components []kmsg.DescribeClientQuotasRequestComponent) error {
	seen := map[string]bool{}
	for _, c := range components {
		switch {
		case c.EntityType == "":
			return refuse(kerr.InvalidRequest, "Unexpected empty filter component entity type")
		case seen[c.EntityType]:
			return refuse(kerr.InvalidRequest, "Entity type %s cannot appear more than once in the filter",
				c.EntityType)
		case !isQuotaEntity(c.EntityType):
			return refuse(kerr.UnsupportedVersion, "Custom entity type '%s' not supported", c.EntityType)
		case c.MatchType < kmsg.QuotasMatchTypeExact || c.MatchType > kmsg.QuotasMatchTypeAny:
			return refuse(kerr.InvalidRequest, "Unexpected match type: %d", c.MatchType)
		case (c.Match != nil) != (c.MatchType == kmsg.QuotasMatchTypeExact):
			return refuse(kerr.InvalidRequest, "A match string is needed for an exact match, and only for that")
		}
		seen[c.EntityType] = true
	}
	if seen[ipEntity] && len(seen) > 1 {
		return errIPCombined
	}
	return nil
}

// isQuotaEntity reports whether kind is a known quota entity type.
func isQuotaEntity(kind string) bool {
	return kind == userEntity || kind == clientEntity || kind == ipEntity
}
