package api

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/quota"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// AlterClientQuotas (key 49), versions 0 to 1 (KIP-546). The valid entries of a request are stored together. Quotas on
// connections and controller mutations are not enforced, so setting one is refused. Removing an unset quota succeeds.

var errIPCombined = refuse(kerr.InvalidRequest,
	"Invalid quota entity combination, IP entity should not be combined with User or ClientId")

func (h *securityHandler) alterClientQuotas(c *call, req *kmsg.AlterClientQuotasRequest) kmsg.Response {
	var valid []quota.Change
	invalid := make([]error, len(req.Entries))
	for i := range req.Entries {
		changes, err := quotaChanges(&req.Entries[i])
		valid = append(valid, changes...)
		invalid[i] = err
	}
	var storeErr error
	if len(valid) > 0 && !req.ValidateOnly {
		storeErr = h.quotas.Alter(c.ctx, valid)
	}
	resp := kmsg.NewPtrAlterClientQuotasResponse()
	for i, err := range invalid {
		err = cmp.Or(err, storeErr)
		resp.Entries = append(resp.Entries, alteredQuota(&req.Entries[i], errorCode(err), errorMessage(err)))
	}
	return resp
}

func alteredQuota(
	requested *kmsg.AlterClientQuotasRequestEntry, code int16, message *string,
) kmsg.AlterClientQuotasResponseEntry {
	entry := kmsg.AlterClientQuotasResponseEntry{ErrorCode: code, ErrorMessage: message}
	for _, e := range requested.Entity {
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: e.Type, Name: e.Name})
	}
	return entry
}

func quotaChanges(requested *kmsg.AlterClientQuotasRequestEntry) (changes []quota.Change, err error) {
	entity, ip, err := quotaEntity(requested.Entity)
	if err != nil {
		return nil, err
	}
	duplicates := repeated(requested.Ops, func(op *kmsg.AlterClientQuotasRequestEntryOp) string { return op.Key })
	for _, op := range requested.Ops {
		switch kind := quota.Kind(op.Key); {
		case duplicates[op.Key]:
			return nil, refuse(kerr.InvalidRequest, "Duplicate quota key %s", op.Key)
		case ip && op.Key == "connection_creation_rate", !ip && op.Key == "controller_mutation_rate":
			if !op.Remove {
				return nil, notSupported("This quota is not enforced, so it cannot be set: " + op.Key)
			}
		case ip || !kind.Known():
			return nil, refuse(kerr.InvalidRequest, "Invalid configuration key %s", op.Key)
		case op.Remove:
			changes = append(changes, quota.Change{Entity: entity, Kind: kind})
		default:
			if err := kind.Validate(op.Value); err != nil {
				return nil, err
			}
			changes = append(changes, quota.Change{Entity: entity, Kind: kind, Value: op.Value})
		}
	}
	return changes, nil
}

// quotaEntity decodes an entity. For an IP entity, ip is true and e is empty.
func quotaEntity(parts []kmsg.AlterClientQuotasRequestEntryEntity) (e quota.Entity, ip bool, err error) {
	for _, part := range parts {
		switch s := (quota.Selector{Name: pointer.OrZero(part.Name), Default: part.Name == nil}); {
		case !isQuotaEntity(part.Type):
			return e, false, refuse(kerr.InvalidRequest, "Unhandled client quota entity type: %s", part.Type)
		case !s.Present():
			return e, false, refuse(kerr.InvalidRequest, "Empty %s not supported", part.Type)
		case part.Type == userEntity:
			e.User = s
		case part.Type == clientEntity:
			e.Client = s
		case len(parts) > 1:
			return e, false, errIPCombined
		default:
			return e, true, nil
		}
	}
	return e, false, e.Validate()
}
