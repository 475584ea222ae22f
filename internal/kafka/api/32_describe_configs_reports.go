package api

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// Reports makes the reports of package reportwire, without the topics that access hides. It is safe for concurrent use.
// Clients see the text of its errors.
type Reports interface {
	Self() reportwire.Broker
	Cluster(ctx context.Context, access acl.Access) any
	Tables(ctx context.Context, access acl.Access) (any, error)
	Table(ctx context.Context, access acl.Access, name string) (any, error)
	Misfits(ctx context.Context, access acl.Access, query string) (any, error)
	Columns(ctx context.Context, topic string) (reportwire.Columns, error)
}

// describeReport responds to a request for a report. It needs the ACLs of the console's pages, not DESCRIBE_CONFIGS.
func (h *configHandler) describeReport(c *call, name string) kmsg.Response {
	value, err := h.encodeReport(c, name)

	r := kmsg.NewDescribeConfigsResponseResource()
	r.ResourceType = kmsg.ConfigResourceTypeBroker
	r.ErrorCode, r.ErrorMessage = errorCode(err), errorMessage(err)
	if value != nil {
		setting := newConfig(name, topicconfig.String, string(value), kmsg.ConfigSourceDefaultConfig, "")
		setting.ReadOnly = true
		r.Configs = configs{setting}
	}

	resp := kmsg.NewPtrDescribeConfigsResponse()
	resp.Resources = append(resp.Resources, r)
	return resp
}

// encodeReport returns nil for an unknown name.
func (h *configHandler) encodeReport(c *call, name string) (_ []byte, err error) {
	ctx, cancel := context.WithTimeout(c.ctx, reportwire.Timeout)
	defer cancel()
	go cancelIfClosed(ctx, c.req.Conn.Closed, cancel)

	table, isTable := strings.CutPrefix(name, reportwire.TablePrefix)
	query, isMisfits := strings.CutPrefix(name, reportwire.MisfitsPrefix)
	topic, isColumns := strings.CutPrefix(name, reportwire.ColumnsPrefix)
	var report any
	switch {
	case name == reportwire.Self: // like the brokers in Metadata, it needs no ACL
		report = h.reports.Self()
	case name == reportwire.Cluster:
		if err := c.require(acl.Describe, acl.Cluster, acl.ClusterName); err != nil {
			return nil, err
		}
		report = h.reports.Cluster(ctx, c.access)
	case name == reportwire.Tables:
		report, err = h.reports.Tables(ctx, c.access)
	case isTable:
		report, err = h.reports.Table(ctx, c.access, table)
	case isMisfits:
		report, err = h.reports.Misfits(ctx, c.access, query)
	case isColumns:
		if err := c.require(acl.Read, acl.Topic, topic); err != nil {
			return nil, err
		}
		report, err = h.reports.Columns(ctx, topic)
	default:
		report, err = h.commandReport(c, name)
		if report == nil {
			return nil, err
		}
	}

	if err != nil {
		return nil, refuse(kerr.InvalidRequest, "%v", err)
	}
	return json.Marshal(report)
}

// cancelIfClosed ends a report whose client has gone. It polls the socket, since the connection's reader makes the report.
func cancelIfClosed(ctx context.Context, isClosed func() bool, cancel context.CancelFunc) {
	for wait.Sleep(ctx, time.Second) {
		if isClosed() {
			cancel()
		}
	}
}
