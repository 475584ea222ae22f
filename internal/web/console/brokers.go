package console

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// SettingsTopic asks Cluster.Status for the broker's settings. No topic can have this name.
const SettingsTopic = ":settings"

// BrokerSetting is the effective value of a broker's setting.
type BrokerSetting struct {
	Name    string `json:"name"`
	Value   string `json:"value" doc:"Secrets are masked."`
	Source  string `json:"source"`
	Changed bool   `json:"changed" doc:"Set by an operator, in the configuration or dynamically."`
	Doc     string `json:"doc,omitempty"`
}

type brokerList struct {
	Brokers []broker `json:"brokers"`
	Paging  paging   `json:"paging"`
}

func (q *request) brokers() ([]broker, error) {
	if err := q.access.Check("console", acl.Describe, acl.Cluster, acl.ClusterName); err != nil {
		return nil, err
	}
	var o overview
	o.addBrokers(q)
	return o.Brokers, nil
}

func listBrokers(q *request) (*brokerList, error) {
	all, err := q.brokers()
	if err != nil {
		return nil, err
	}
	page, paging, err := sortedPage(q, all, columns[broker]{
		"name":       func(b broker) sortKey { return byNumber(b.ID) },
		"address":    func(b broker) sortKey { return byText(b.Address) },
		"version":    func(b broker) sortKey { return byText(b.Version) },
		"partitions": func(b broker) sortKey { return byNumber(b.Partitions) },
		"in":         func(b broker) sortKey { return byNumber(b.Traffic.BytesIn) },
		"out":        func(b broker) sortKey { return byNumber(b.Traffic.BytesOut) },
		"latency":    func(b broker) sortKey { return byNumber(b.Traffic.P99) },
	})
	return &brokerList{page, paging}, err
}

type brokerDetail struct {
	Broker    broker            `json:"broker"`
	Listeners map[string]string `json:"listeners" doc:"The advertised addresses of additional listeners, by name."`
	Settings  []BrokerSetting   `json:"settings,omitempty" doc:"As in korvet config. Absent without DESCRIBE_CONFIGS."`
	Kafka     []BrokerSetting   `json:"kafka_settings,omitempty" doc:"As in kafka-configs, with the dynamic ones."`
	Warning   string            `json:"warning,omitempty"`
}

func getBroker(q *request) (*brokerDetail, error) {
	id, err := parseInteger("the broker's id", q.http.PathValue("broker"), 0, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	all, err := q.brokers()
	i := slices.IndexFunc(all, func(b broker) bool { return b.ID == int32(id) })
	if i < 0 {
		return nil, cmp.Or(err, failure(http.StatusNotFound, "broker %d is not running", id))
	}
	d := &brokerDetail{Broker: all[i], Listeners: map[string]string{}}
	for _, n := range q.Metadata.Cluster.Nodes() {
		if n.ID == d.Broker.ID {
			d.addListeners(n)
		}
	}
	if q.access.Allows(acl.DescribeConfigs, acl.Cluster, acl.ClusterName) {
		var ownErr, kafkaErr error
		d.Settings, ownErr = q.ownSettings(d.Broker.ID)
		d.Kafka, kafkaErr = q.kafkaSettings(d.Broker.ID)
		d.Settings, d.Kafka = q.matchingSettings(d.Settings), q.matchingSettings(d.Kafka)
		d.Warning = q.warning(cmp.Or(ownErr, kafkaErr))
	}
	return d, nil
}

func (d *brokerDetail) addListeners(n metadata.Node) {
	for name, e := range n.Listeners {
		d.Listeners[name] = net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
	}
}

func (q *request) matchingSettings(all []BrokerSetting) (list []BrokerSetting) {
	for _, s := range all {
		s.Value = redact.Text(s.Value)
		s.Doc = plainText(s.Doc)
		if q.matches(s.Name) || q.matches(s.Doc) {
			list = append(list, s)
		}
	}
	return list
}

func (q *request) ownSettings(id int32) ([]BrokerSetting, error) {
	status, err := q.Status(q.ctx, id, SettingsTopic)
	if err != nil {
		return nil, fmt.Errorf("read the settings of broker %d: %w", id, err)
	}
	return status.Settings, nil
}

func (q *request) kafkaSettings(id int32) (list []BrokerSetting, _ error) {
	ctx, cancel := context.WithTimeout(q.ctx, detailTimeout)
	defer cancel()
	req := kmsg.DescribeConfigsRequest{IncludeDocumentation: true, Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(id))},
	}}
	resp, err := req.RequestWith(ctx, q.kafka)
	var resource kmsg.DescribeConfigsResponseResource
	if err == nil {
		resource, err = only(resp.Resources, nil)
	}
	if err = cmp.Or(err, kerr.ErrorForCode(resource.ErrorCode)); err != nil {
		return nil, fmt.Errorf("describe the settings of broker %d: %w", id, err)
	}
	for _, c := range resource.Configs {
		s := BrokerSetting{Name: c.Name, Value: *cmp.Or(c.Value, new("******")), Source: "default",
			Doc: *cmp.Or(c.Documentation, new(""))}
		switch c.Source {
		case kmsg.ConfigSourceDynamicBrokerConfig:
			s.Source, s.Changed = "dynamic, this broker", true
		case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
			s.Source, s.Changed = "dynamic, all brokers", true
		case kmsg.ConfigSourceStaticBrokerConfig: // changed under its korvet name
			s.Source = "configuration"
		}
		list = append(list, s)
	}
	return list, nil
}

// Sections groups the settings for the page: the changed ones, korvet's by their first word, and then Kafka's.
func (d *brokerDetail) Sections() []section[BrokerSetting] {
	const changed = "Changed"
	return sections(slices.Concat(d.Settings, d.Kafka), []string{changed}, func(s BrokerSetting) string {
		switch words := strings.Split(s.Name, "."); {
		case s.Changed:
			return changed
		case words[0] != "korvet":
			return "Under Kafka's names"
		case len(words) > 2:
			return "korvet." + words[1]
		}
		return "General"
	})
}
