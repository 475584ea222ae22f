package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterConfigs (key 33), versions 0 to 2, replaces all settings of a resource.

func (h *configHandler) alterConfigs(c *call, req *kmsg.AlterConfigsRequest) kmsg.Response {
	resp := kmsg.NewPtrAlterConfigsResponse()
	duplicates := repeated(req.Resources, func(r *kmsg.AlterConfigsRequestResource) string {
		return resourceKey(r.ResourceType, r.ResourceName)
	})
	for i := range req.Resources {
		requested := &req.Resources[i]
		change := &configChange{kind: requested.ResourceType, name: requested.ResourceName, replaceAll: true}
		for _, s := range requested.Configs {
			change.settings = append(change.settings, settingChange{s.Name, kmsg.IncrementalAlterConfigOpSet, s.Value})
		}
		var err error
		if duplicates[resourceKey(change.kind, change.name)] {
			err = errResourceTwice()
		} else if err = c.authorizeChange(change); err == nil {
			err = h.changeConfigs(c, change, req.ValidateOnly)
		}
		r := kmsg.NewAlterConfigsResponseResource()
		r.ResourceType, r.ResourceName = requested.ResourceType, requested.ResourceName
		r.ErrorCode, r.ErrorMessage = errorCode(err), errorMessage(err)
		if err == nil {
			r.ErrorMessage = h.warnOfChangedMessageSize(c, change)
		}
		resp.Resources = append(resp.Resources, r)
	}
	return resp
}

func errResourceTwice() error {
	return refuse(kerr.InvalidRequest, "Each resource must appear at most once.")
}
