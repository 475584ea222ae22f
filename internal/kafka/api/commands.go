package api

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// Commands does the work of korvet's commands for a client that lacks the broker's settings. It is safe for concurrent
// use, and limits how much runs at a time. Clients see the text of its errors, and its results in JSON.
type Commands interface {
	// Doctor and Verify leave out the topics that access hides.
	Doctor(ctx context.Context, access acl.Access, options string) (any, error)
	Verify(ctx context.Context, access acl.Access, name string, progress func(any)) (any, error)
	MeasureMemory(ctx context.Context, access acl.Access, entries string) (any, error)

	// TopicOf returns the topic of a table's name, and any other name as it is.
	TopicOf(name string) string
	RewriteStatus(ctx context.Context, topic string) (any, error)
	ChangeRewrite(ctx context.Context, topic string, cancel bool) (any, error)

	CheckUpgrade(ctx context.Context) (any, error)
	Upgrade(ctx context.Context, format int) error
}

// servesCommands is false for the console's relay. It passes on the names of settings as its users type them, and has
// no connection that a job could end with.
func (c *call) servesCommands(commands Commands) bool {
	return commands != nil && !c.isRelayed()
}

func (c *call) isRelayed() bool { return c.req.Conn.Listener == metadata.RelayListener }

// commandContext ends early if the broker stops, which would otherwise wait for the command.
func (c *call) commandContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(c.req.Conn.Draining, reportwire.Timeout)
}

// commandReport makes one of the reports of Commands. It returns nil for an unknown name.
func (h *configHandler) commandReport(c *call, name string) (any, error) {
	if !c.servesCommands(h.commands) {
		return nil, nil
	}
	ctx, cancel := c.commandContext()
	defer cancel()

	name = strings.Clone(name) // A job outlives the request's body.
	access := c.access
	options, isDoctor := strings.CutPrefix(name, reportwire.DoctorPrefix)
	verified, isVerify := strings.CutPrefix(name, reportwire.VerifyPrefix)
	rewritten, isRewrite := strings.CutPrefix(name, reportwire.RewritePrefix)
	sampled, entries, isMemory := reportwire.CutMemoryName(name)
	switch {
	case isDoctor:
		if err := c.require(acl.DescribeConfigs, acl.Cluster, acl.ClusterName); err != nil {
			return nil, err
		}
		return c.followJob(name, func(ctx context.Context, _ func(any)) (any, error) {
			return h.commands.Doctor(ctx, access, options)
		})
	case isVerify:
		if err := c.require(acl.Read, acl.Topic, h.commands.TopicOf(verified)); err != nil {
			return nil, err
		}
		return c.followJob(name, func(ctx context.Context, progress func(any)) (any, error) {
			return h.commands.Verify(ctx, access, verified, progress)
		})
	case isMemory:
		if err := c.require(acl.Read, acl.Topic, sampled); err != nil {
			return nil, err
		}
		return commandResult(h.commands.MeasureMemory(ctx, access, entries))
	case isRewrite:
		topic := h.commands.TopicOf(rewritten)
		if err := c.require(acl.Alter, acl.Topic, topic); err != nil {
			return nil, err
		}
		return commandResult(h.commands.RewriteStatus(ctx, topic))
	case name == reportwire.Upgrade:
		if err := c.require(acl.Alter, acl.Cluster, acl.ClusterName); err != nil {
			return nil, err
		}
		return commandResult(h.commands.CheckUpgrade(ctx))
	}
	return nil, nil
}

// commandResult gives a command's own failure the code by which clients know it.
func commandResult(result any, err error) (any, error) {
	if err != nil {
		return nil, refuse(kerr.InvalidRequest, "%v", err)
	}
	return result, nil
}

// serveRewrite responds to reportwire.RewriteRequest.
func (h *configHandler) serveRewrite(c *call, topic string, cancel bool) kmsg.Response {
	status, err := h.changeRewrite(c, topic, cancel)

	r := kmsg.NewIncrementalAlterConfigsResponseResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeTopic, topic
	r.ErrorCode, r.ErrorMessage = errorCode(err), errorMessage(err)
	if err == nil {
		r.ErrorMessage = new(string(status))
	}

	resp := kmsg.NewPtrIncrementalAlterConfigsResponse()
	resp.Resources = append(resp.Resources, r)
	return resp
}

// changeRewrite is the only way in which a client begins or cancels a rewrite.
func (h *configHandler) changeRewrite(c *call, topic string, cancel bool) ([]byte, error) {
	if err := c.require(acl.Alter, acl.Topic, topic); err != nil {
		return nil, err
	}

	ctx, stop := c.commandContext()
	defer stop()
	status, err := commandResult(h.commands.ChangeRewrite(ctx, topic, cancel))
	if err != nil {
		return nil, err
	}
	return json.Marshal(status)
}
