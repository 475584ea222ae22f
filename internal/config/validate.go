package config

import (
	"fmt"
	"strings"
)

// Validate checks the constraints between settings. Each value must already be valid on its own.
func (c *Config) Validate() Problems {
	var problems Problems
	add := func(wrong bool, name string, value any, message string) {
		if wrong {
			problems = append(problems,
				Problem{Name: name, Value: fmt.Sprint(value), Origin: "effective", Message: message})
		}
	}
	b := &c.Broker
	add(b.ResumePendingBytes > b.MaxPendingBytes, "korvet.broker.resume-pending-bytes",
		formatBytes(int64(b.ResumePendingBytes)),
		"must not exceed korvet.broker.max-pending-bytes, "+formatBytes(int64(b.MaxPendingBytes)))
	add(b.StaleAfter < 2*b.HeartbeatInterval, "korvet.broker.stale-after", b.StaleAfter,
		fmt.Sprintf("must be at least twice korvet.broker.heartbeat-interval, %v", b.HeartbeatInterval))
	add(b.Port != 0 && b.Port == c.HTTP.Port, "korvet.http.port", c.HTTP.Port, "must differ from korvet.broker.port")
	w := &c.Storage.Worker
	add(w.Lease <= w.Tick, "korvet.storage.worker.lease-duration", w.Lease,
		fmt.Sprintf("must exceed korvet.storage.worker.tick-interval, %v", w.Tick))
	add(!b.Enabled && !w.Enabled, "korvet.storage.worker.enabled", w.Enabled,
		"must not be false with korvet.broker.enabled=false: nothing would run")
	c.validateRedis(add)
	c.validatePeers(add)
	c.validatePostgres(add)
	g := &c.Groups
	add(g.MinSession > g.MaxSession, "korvet.broker.group-min-session-timeout-ms", g.MinSession,
		fmt.Sprintf("must not exceed korvet.broker.group-max-session-timeout-ms, %v", g.MaxSession))
	add(g.ConsumerHeartbeat >= g.ConsumerSession, "korvet.broker.group-consumer-heartbeat-interval-ms",
		g.ConsumerHeartbeat,
		fmt.Sprintf("must be below korvet.broker.group-consumer-session-timeout-ms, %v", g.ConsumerSession))
	c.Share.validate(add)
	c.Streams.validate(add)
	r := &c.Storage.Remote
	add(r.Path != "" && strings.ContainsFunc(c.Namespace, invalidInFolderName), "korvet.namespace", c.Namespace,
		"must consist of letters, digits, -, _ and . when korvet.storage.remote.path is set, "+
			"because it names a directory there")
	add(r.Path != "" && strings.Trim(c.Namespace, ".") == "", "korvet.namespace", c.Namespace,
		"must not be only dots when korvet.storage.remote.path is set, because it names a directory there")
	add((r.S3.AccessKeyID == "") != (r.S3.SecretAccessKey == ""), "korvet.storage.remote.s3.access-key-id", mask,
		"must be set together with korvet.storage.remote.s3.secret-access-key")
	k := &r.Catalog
	add(k.Type != "korvet" && k.Type != "glue" && k.URI == "", "korvet.storage.remote.catalog.uri", "",
		"must be set with korvet.storage.remote.catalog.type="+k.Type)
	uriProblem := catalogURIProblem(k.Type, k.URI)
	add(uriProblem != "", "korvet.storage.remote.catalog.uri", mask, uriProblem)
	add(k.Type == "korvet" && k.URI != "", "korvet.storage.remote.catalog.uri", mask,
		"applies only to an external catalog: remove it, or set korvet.storage.remote.catalog.type")
	add(strings.ContainsFunc(k.Properties, isControl) || !isPropertyList(k.Properties),
		"korvet.storage.remote.catalog.properties", mask, "must be name=value,name=value")
	v := &r.Catalog.Vended
	add((v.AccessKeyID == "") != (v.SecretAccessKey == ""), "korvet.storage.remote.catalog.vended.access-key-id", mask,
		"must be set together with korvet.storage.remote.catalog.vended.secret-access-key")
	add(v.AccessKeyID != "" && v.AccessKeyID == r.S3.AccessKeyID, "korvet.storage.remote.catalog.vended.access-key-id",
		mask, "must not be the broker's own key, korvet.storage.remote.s3.access-key-id: "+
			"any client that reads tables could change and delete them")
	add(c.Redis.Child && c.Redis.Configured && !c.Redis.Peers.Enabled(), "korvet.redis.child", true,
		"contradicts the settings that name a Redis")
	noTier := r.Path == "" && !c.MayTierInDataDir()
	add(noTier && r.Overflow == "true", "korvet.storage.remote.overflow", true, "needs korvet.storage.remote.path")
	for name, layout := range c.DefaultLayouts {
		add(noTier && layout == "shared", name, layout, "needs korvet.storage.remote.path")
	}
	for n, p := range c.Topics {
		add(noTier && p.Configs["remote.storage.enable"] == "true",
			fmt.Sprintf("%s[%d].remote-storage-enabled", topicsName, n), true, "needs korvet.storage.remote.path")
	}
	for _, t := range c.Declared.Topics {
		add(noTier && t.Configs["remote.storage.enable"] == "true", DeclaredSetting, t.Name,
			"has a table, which needs korvet.storage.remote.path")
	}
	r.validateEncryption(add)
	r.validateHDFS(add)
	c.validateListeners(add)
	c.validateSecurity(add)
	c.ACL.validate(add)
	return problems
}

func invalidInFolderName(r rune) bool {
	return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '-' && r != '_' && r != '.'
}

func isControl(r rune) bool { return r < ' ' }

// isPropertyList reports whether text is empty or a comma-separated list of name=value.
func isPropertyList(text string) bool {
	for part := range strings.SplitSeq(text, ",") {
		if name, _, ok := strings.Cut(part, "="); text != "" && (!ok || strings.TrimSpace(name) == "") {
			return false
		}
	}
	return true
}
