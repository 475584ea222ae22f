package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

// IncrementalAlterConfigs (key 44), versions 0 to 1 (KIP-339): only the settings named change.

func (h *configHandler) incrementalAlterConfigs(c *call, req *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
	if topic, cancel, ok := reportwire.RequestedRewrite(req); ok && c.servesCommands(h.commands) {
		return h.serveRewrite(c, topic, cancel)
	}

	resp := kmsg.NewPtrIncrementalAlterConfigsResponse()
	duplicates := repeated(req.Resources, func(r *kmsg.IncrementalAlterConfigsRequestResource) string {
		return resourceKey(r.ResourceType, r.ResourceName)
	})
	for i := range req.Resources {
		requested := &req.Resources[i]
		change := &configChange{kind: requested.ResourceType, name: requested.ResourceName}
		for _, s := range requested.Configs {
			change.settings = append(change.settings, settingChange{s.Name, s.Op, s.Value})
		}
		var err error
		if duplicates[resourceKey(change.kind, change.name)] {
			err = errResourceTwice()
		} else if err = c.authorizeChange(change); err == nil {
			err = h.changeConfigs(c, change, req.ValidateOnly)
		}
		r := kmsg.NewIncrementalAlterConfigsResponseResource()
		r.ResourceType, r.ResourceName = requested.ResourceType, requested.ResourceName
		r.ErrorCode, r.ErrorMessage = errorCode(err), errorMessage(err)
		if err == nil {
			r.ErrorMessage = h.warnOfChangedMessageSize(c, change)
		}
		resp.Resources = append(resp.Resources, r)
	}
	return resp
}
