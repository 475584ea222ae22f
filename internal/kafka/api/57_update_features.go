package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

// UpdateFeatures (key 57), versions 0 to 2 (KIP-584). Feature levels are fixed for each korvet release: setting the
// current level is a no-op, and any other level is rejected. v1 adds validate_only. From v2 on there is only a
// top-level error. Only reportwire.FormatFeature can be raised.

// The values of UpgradeType.
const featureUpgrade, featureUnsafeDowngrade = 1, 3

func (h *clusterHandler) updateFeatures(c *call, req *kmsg.UpdateFeaturesRequest) kmsg.Response {
	resp := kmsg.NewPtrUpdateFeaturesResponse()
	var first error
	for i := range req.FeatureUpdates {
		requested := &req.FeatureUpdates[i]
		err := h.updateFeature(c, req, requested)
		if first == nil {
			first = err
		}
		if c.version() < 2 {
			resp.Results = append(resp.Results, kmsg.UpdateFeaturesResponseResult{
				Feature: requested.Feature, ErrorCode: errorCode(err), ErrorMessage: errorMessage(err),
			})
		}
	}
	if c.version() >= 2 {
		resp.ErrorCode, resp.ErrorMessage = errorCode(first), errorMessage(first)
	}
	return resp
}

func (h *clusterHandler) updateFeature(
	c *call, req *kmsg.UpdateFeaturesRequest, requested *kmsg.UpdateFeaturesRequestFeatureUpdate,
) error {
	isFormat := requested.Feature == reportwire.FormatFeature && len(req.FeatureUpdates) == 1
	if !isFormat || !c.servesCommands(h.commands) {
		return checkFeatureUpdate(c.version(), requested)
	}

	if c.version() >= 1 && requested.UpgradeType != featureUpgrade {
		return invalidFeatureLevel(requested, "The storage format cannot be lowered.")
	}
	if req.ValidateOnly {
		return invalidFeatureLevel(requested, "Use 'korvet upgrade --dry-run' to check an upgrade.")
	}
	return h.upgradeFormat(c, int(requested.MaxVersionLevel), time.Duration(req.TimeoutMillis)*time.Millisecond)
}

// upgradeFormat is the only way in which a client raises the storage format. The route has checked the ACL.
func (h *clusterHandler) upgradeFormat(c *call, format int, timeout time.Duration) error {
	ctx, stop := c.commandContext()
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	_, err := commandResult(nil, h.commands.Upgrade(ctx, format))
	return err
}

func checkFeatureUpdate(version int16, requested *kmsg.UpdateFeaturesRequestFeatureUpdate) error {
	if version >= 1 && (requested.UpgradeType < featureUpgrade || requested.UpgradeType > featureUnsafeDowngrade) {
		return invalidFeatureLevel(requested, "The controller does not support the given upgrade type.")
	}
	for _, f := range features() {
		switch {
		case f.name != requested.Feature:
		case requested.MaxVersionLevel < f.min || requested.MaxVersionLevel > f.max:
			return invalidFeatureLevel(requested, "The brokers do not support this level.")
		case requested.MaxVersionLevel != f.level:
			return invalidFeatureLevel(requested, "The levels of features are fixed in this version.")
		default:
			return nil
		}
	}
	return invalidFeatureLevel(requested, "The brokers do not support the feature.")
}

func invalidFeatureLevel(requested *kmsg.UpdateFeaturesRequestFeatureUpdate, why string) error {
	return refuse(kerr.InvalidUpdateVersion, "Invalid update version %d for feature %s. %s",
		requested.MaxVersionLevel, requested.Feature, why)
}
