package api

import (
	"log/slog"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// configHandler describes and changes the settings of topics, brokers, loggers and groups.
type configHandler struct {
	topics  Topics
	cluster Cluster
	configs DynamicConfigs
	loggers Loggers
	history HistoryReader
	reports Reports
	schema  *topicconfig.Schema
	log     *slog.Logger

	commands Commands

	lookup  *topicLookup
	editor  *topicEditor
	batches *batchChecker

	brokerSettings []BrokerSetting
}

func newConfigHandler(d *Deps, s *Settings, shared *collaborators) *configHandler {
	return &configHandler{
		topics:  d.Topics,
		cluster: d.Cluster,
		configs: d.Configs,
		loggers: d.Loggers,
		history: d.History,
		reports: d.Reports,
		schema:  d.Schema,
		log:     d.Log,

		commands: d.Commands,

		lookup:  shared.lookup,
		editor:  shared.editor,
		batches: shared.batches,

		brokerSettings: s.Broker,
	}
}
