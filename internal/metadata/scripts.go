package metadata

import (
	_ "embed"

	"github.com/redis/rueidis"
)

//go:embed scripts/layout.lua
var layoutLua string

//go:embed scripts/topic_prepare.lua
var topicPrepareLua string

//go:embed scripts/topic_create.lua
var topicCreateLua string

//go:embed scripts/topic_alter.lua
var topicAlterLua string

//go:embed scripts/topic_restore.lua
var topicRestoreLua string

//go:embed scripts/topic_remove.lua
var topicRemoveLua string

//go:embed scripts/deletion_list.lua
var deletionListLua string

//go:embed scripts/deletion_record.lua
var deletionRecordLua string

//go:embed scripts/config_alter.lua
var configAlterLua string

//go:embed scripts/node_read.lua
var nodeReadLua string

//go:embed scripts/node_heartbeat.lua
var nodeHeartbeatLua string

//go:embed scripts/node_boot.lua
var nodeBootLua string

//go:embed scripts/node_list.lua
var nodeListLua string

//go:embed scripts/node_checked.lua
var nodeCheckedLua string

//go:embed scripts/node_leave.lua
var nodeLeaveLua string

//go:embed scripts/table_reserve.lua
var tableReserveLua string

//go:embed scripts/table_cover.lua
var tableCoverLua string

//go:embed scripts/table_drop.lua
var tableDropLua string

//go:embed scripts/table_forget.lua
var tableForgetLua string

//go:embed scripts/loss_add.lua
var lossAddLua string

//go:embed scripts/loss_election.lua
var lossElectionLua string

// scripts holds the Lua scripts. They run by SHA, and are sent in full if Redis does not know them. The keys of each
// share a slot, so it works in a Redis Cluster.
type scripts struct {
	layout, configAlter, lossAdd, lossElection                          *rueidis.Lua
	topicPrepare, topicCreate, topicAlter, topicRestore, topicRemove    *rueidis.Lua
	deletionList, deletionRecord, deletionSchedule, deletionExpired     *rueidis.Lua
	nodeRead, nodeBoot, nodeHeartbeat, nodeList, nodeLeave, nodeChecked *rueidis.Lua
	tableReserve, tableCover, tableDrop, tableForget                    *rueidis.Lua
}

func newScripts() scripts {
	return scripts{
		layout:         rueidis.NewLuaScript(layoutLua),
		topicPrepare:   rueidis.NewLuaScript(topicPrepareLua),
		topicCreate:    rueidis.NewLuaScript(topicCreateLua),
		topicAlter:     rueidis.NewLuaScript(topicAlterLua),
		topicRestore:   rueidis.NewLuaScript(topicRestoreLua),
		topicRemove:    rueidis.NewLuaScript(topicRemoveLua),
		deletionList:   rueidis.NewLuaScript(deletionListLua),
		deletionRecord: rueidis.NewLuaScript(deletionRecordLua),
		lossAdd:        rueidis.NewLuaScript(lossAddLua),
		lossElection:   rueidis.NewLuaScript(lossElectionLua),
		configAlter:    rueidis.NewLuaScript(revisionLua + configAlterLua),
		nodeRead:       rueidis.NewLuaScript(nodeReadLua),
		nodeHeartbeat:  rueidis.NewLuaScript(nodeHeartbeatLua),
		nodeBoot:       rueidis.NewLuaScript(nodeBootLua),
		nodeList:       rueidis.NewLuaScript(nodeListLua),
		nodeLeave:      rueidis.NewLuaScript(nodeLeaveLua),
		nodeChecked:    rueidis.NewLuaScript(nodeCheckedLua),
		tableReserve:   rueidis.NewLuaScript(tableReserveLua),
		tableCover:     rueidis.NewLuaScript(tableCoverLua),
		tableDrop:      rueidis.NewLuaScript(tableDropLua),
		tableForget:    rueidis.NewLuaScript(tableForgetLua),

		deletionSchedule: rueidis.NewLuaScript(deletionScheduleLua),
		deletionExpired:  rueidis.NewLuaScript(deletionExpiredLua),
	}
}
