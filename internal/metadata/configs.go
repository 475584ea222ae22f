package metadata

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// ConfigKind is a kind of resource that has dynamic settings.
type ConfigKind string

const (
	BrokerConfigs ConfigKind = "broker" // named by a broker id, or AllBrokers
	GroupConfigs  ConfigKind = "group"  // named by a group id
)

// AllBrokers is the resource name of the cluster-wide broker settings.
const AllBrokers = ""

const (
	// maxConfigResources bounds the number of resources with settings, because every broker caches them all.
	maxConfigResources = 10_000
	// maxConfigTries bounds the attempts at a change that conflicts with concurrent ones.
	maxConfigTries = 10
)

// ErrTooManyConfigs means that the limit on resources with dynamic settings is reached.
var ErrTooManyConfigs = errors.New("too many resources have settings")

// resource returns a resource's field in korvet:configs. The name comes last because it may contain colons.
func (k ConfigKind) resource(name string) string { return string(k) + ":" + name }

// Configs holds the dynamic settings of brokers and groups: korvet:configs.
type Configs struct {
	conn     *conn
	topics   *topicCache
	brokerID int32
	reviser  Reviser

	current atomic.Pointer[configSnapshot]

	// mu serializes changes of current and guards the fields below. It is taken before topicCache.mu.
	mu       sync.Mutex
	defaults topicconfig.Dynamic // the topic defaults in current
	onChange func()
}

// configSnapshot is an immutable copy of korvet:configs. The map may be nil.
type configSnapshot struct {
	revision   string
	byResource map[string]resourceConfig
}

type resourceConfig struct {
	encoded string // as stored in Redis
	values  map[string]string
}

func newConfigs(conn *conn, topics *topicCache, opt Options) *Configs {
	c := &Configs{conn: conn, topics: topics, brokerID: opt.BrokerID, reviser: NewReviser()}
	c.current.Store(&configSnapshot{})
	return c
}

// Config returns a resource's cached settings. The caller must not modify them.
func (c *Configs) Config(kind ConfigKind, name string) map[string]string {
	return c.current.Load().byResource[kind.resource(name)].values
}

// ConfigsRevision changes whenever this process learns of a change of settings.
func (c *Configs) ConfigsRevision() string { return c.current.Load().revision }

// Configured returns the sorted names of the resources of a kind that have settings.
func (c *Configs) Configured(kind ConfigKind) []string {
	var names []string
	for resource := range c.current.Load().byResource {
		if name, ok := strings.CutPrefix(resource, kind.resource("")); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// OnChange calls f now and after each change of settings. It replaces any earlier callback. f must not block or change
// settings.
func (c *Configs) OnChange(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onChange = f
	f()
}

// AlterConfig changes a resource's settings. change receives the current settings and returns the new ones, or an error
// to abort; it is called again after a conflict. The change applies on this broker when AlterConfig returns, and on the
// others after their next heartbeat. Errors: ErrTooManyConfigs, ErrVersionConflict, ErrSuperseded, ErrUnavailable (the
// change may have been made).
func (c *Configs) AlterConfig(
	ctx context.Context, kind ConfigKind, name string, change func(map[string]string) (map[string]string, error),
) error {
	resource := kind.resource(name)
	if err := c.conn.ready(); err != nil {
		return fmt.Errorf("alter settings of %s: %w", resource, err)
	}
	// Otherwise change could abort because of settings that another broker has replaced.
	if err := c.refresh(ctx); err != nil {
		return fmt.Errorf("alter settings of %s: %w", resource, err)
	}

	for range maxConfigTries {
		cur := c.current.Load()
		before, known := cur.byResource[resource]
		wanted, err := change(maps.Clone(before.values))
		if err != nil {
			return err
		}
		if len(wanted) > 0 && !known && len(cur.byResource) >= maxConfigResources {
			return fmt.Errorf("alter settings of %s: %w", resource, ErrTooManyConfigs)
		}
		swapped, err := c.compareAndSwap(ctx, resource, before.encoded, wanted)
		if swapped || err != nil {
			return err
		}
	}
	return fmt.Errorf("alter settings of %s: %w", resource, ErrVersionConflict)
}

// compareAndSwap stores a resource's settings if Redis still has the expected ones. It updates the cache either way.
func (c *Configs) compareAndSwap(
	ctx context.Context, resource, expected string, wanted map[string]string,
) (swapped bool, err error) {
	next := ""
	if len(wanted) > 0 {
		encoded, err := json.Marshal(wanted)
		if err != nil {
			return false, fmt.Errorf("encode settings of %s: %w", resource, err)
		}
		next = string(encoded)
	}
	reply, err := c.conn.write(ctx, c.conn.scripts.configAlter, c.conn.keys.configs(),
		resource, expected, next, c.reviser.Stamp())
	if err != nil {
		return false, fmt.Errorf("alter settings of %s: %w", resource, err)
	}
	if text(reply, 0) == "OK" {
		c.put(resource, next, revisionChange{text(reply, 1), text(reply, 2)})
		return true, nil
	}
	c.put(resource, text(reply, 1), revisionChange{})
	return false, nil
}

// put replaces one resource's cached settings, or removes them if encoded is empty.
func (c *Configs) put(resource, encoded string, change revisionChange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cur := c.current.Load()
	next := &configSnapshot{revision: change.appliedTo(cur.revision), byResource: map[string]resourceConfig{}}
	maps.Copy(next.byResource, cur.byResource)
	delete(next.byResource, resource)
	if encoded != "" {
		next.byResource[resource] = c.decode(resource, encoded)
	}
	c.publish(next)
}

// decode parses a resource's settings. An invalid entry is logged and has no values, but keeps its text, so that
// compareAndSwap can replace it.
func (c *Configs) decode(resource, encoded string) resourceConfig {
	config := resourceConfig{encoded: encoded}
	if err := json.Unmarshal([]byte(encoded), &config.values); err != nil {
		c.conn.log.Warn("ignoring an invalid settings entry",
			"key", c.conn.keys.configs(), "field", resource, "error", err)
		config.values = nil
	}
	return config
}

// publish makes a snapshot current and applies its topic defaults. The caller holds c.mu.
func (c *Configs) publish(next *configSnapshot) {
	c.current.Store(next)
	defaults := topicconfig.Dynamic{
		Broker:  topicDefaults(c.topics.schema, c.Config(BrokerConfigs, strconv.Itoa(int(c.brokerID)))),
		Cluster: topicDefaults(c.topics.schema, c.Config(BrokerConfigs, AllBrokers)),
	}
	if !maps.Equal(defaults.Broker, c.defaults.Broker) || !maps.Equal(defaults.Cluster, c.defaults.Cluster) {
		c.defaults = defaults
		c.topics.setDefaults(defaults)
	}
	if c.onChange != nil {
		c.onChange()
	}
}

// topicDefaults extracts the defaults of topic settings from broker settings. It skips invalid values, which another
// version or a manual edit may have written.
func topicDefaults(schema *topicconfig.Schema, broker map[string]string) map[string]string {
	defaults := map[string]string{}
	for name, value := range broker {
		setting, ok := schema.BrokerSetting(name)
		if !ok {
			continue
		}
		if canonical, err := setting.Parse(value); err == nil {
			defaults[setting.Name] = canonical
		}
	}
	return defaults
}

// refresh reloads the settings if any have changed.
func (c *Configs) refresh(ctx context.Context) error {
	revision, _, err := c.conn.readField(ctx, c.conn.keys.configs(), revisionField)
	if err != nil {
		return fmt.Errorf("read settings' revision: %w", err)
	}
	if cur := c.current.Load(); isCurrent(cur.revision, revision, len(cur.byResource)) {
		return nil
	}
	return c.reload(ctx)
}

// reload replaces the cached settings. It holds the lock while it reads, so that it cannot overwrite a later change.
func (c *Configs) reload(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	entries, err := c.conn.readHash(ctx, c.conn.keys.configs())
	if err != nil {
		return fmt.Errorf("read settings: %w", err)
	}
	next := &configSnapshot{revision: entries[revisionField], byResource: make(map[string]resourceConfig, len(entries))}
	for resource, encoded := range entries {
		if !strings.HasPrefix(resource, ":") && encoded != "" {
			next.byResource[resource] = c.decode(resource, encoded)
		}
	}
	c.publish(next)
	return nil
}
