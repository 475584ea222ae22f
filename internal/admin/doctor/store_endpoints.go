package doctor

import (
	"context"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/objstore"
)

const endpointSetting = "korvet.storage.remote.s3.endpoint"

// checkEndpoints checks that each of several endpoints has an object that was just written. It leaves half of the
// remaining time to the caller, which must still delete the object.
func checkEndpoints(ctx context.Context, options objstore.S3, location string) []Finding {
	endpoints := options.Endpoints()
	if len(endpoints) < 2 || !strings.HasPrefix(location, "s3:") {
		return nil
	}
	if deadline, limited := ctx.Deadline(); limited {
		options.Timeout = time.Until(deadline) / 2
	}

	var steps []Step
	for _, endpoint := range endpoints {
		steps = append(steps, func(ctx context.Context) []Finding {
			return []Finding{Check{Area: "store", Subject: endpoint}.endpoint(ctx, options, location)}
		})
	}
	return Run(ctx, steps...)
}

// endpoint reads an object at the endpoint in Subject.
func (c Check) endpoint(ctx context.Context, options objstore.S3, location string) Finding {
	options.Endpoint = c.Subject
	store, err := objstore.Open(ctx, location, options)
	if err == nil {
		_, err = store.Read(ctx, location)
	}

	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return c.Fail("this endpoint lacks an object that was written through another one, so records could be lost",
			"list only the nodes of one strongly consistent store in "+endpointSetting)
	case err != nil:
		return c.Warn("this endpoint fails, and korvet uses the others: "+err.Error(),
			"start or restart the store on that machine, or correct "+endpointSetting)
	}
	return c.Pass("this endpoint serves the store")
}

// singleEndpoint warns if a cluster reaches its store only through a process on one of its machines.
func (c Check) singleEndpoint(endpoints, members []string) []Finding {
	if len(endpoints) != 1 || !strings.HasPrefix(c.Subject, "s3:") {
		return nil
	}
	own, err := url.Parse(endpoints[0])
	if err != nil {
		return nil
	}

	onMember := config.IsLoopback(own.Hostname())
	proposed := slices.Clone(endpoints)
	for _, member := range members {
		host, _, _ := net.SplitHostPort(member) // The settings are validated.
		if strings.EqualFold(host, own.Hostname()) {
			onMember = true
		} else if !config.IsLoopback(host) {
			other := *own
			other.Host = strings.TrimSuffix(net.JoinHostPort(host, own.Port()), ":")
			proposed = append(proposed, other.String())
		}
	}

	if !onMember || len(proposed) == 1 {
		return nil
	}
	return []Finding{c.Warn(
		"the store has only the endpoint "+endpoints[0]+": if that process stops, this broker cannot read or copy tiered records",
		"if the store runs on all members, set "+endpointSetting+"="+strings.Join(proposed, ",")+" and restart korvet")}
}
