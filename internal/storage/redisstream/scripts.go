package redisstream

import (
	_ "embed"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

//go:embed scripts/fence.lua
var fenceLua string

//go:embed scripts/next_epoch.lua
var nextEpochLua string

//go:embed scripts/assign_epoch.lua
var assignEpochLua string

//go:embed scripts/release.lua
var releaseLua string

//go:embed scripts/delete.lua
var deleteLua string

//go:embed scripts/first_offset.lua
var firstOffsetLua string

//go:embed scripts/roll.lua
var rollLua string

//go:embed scripts/move_times.lua
var moveTimesLua string

//go:embed scripts/trim.lua
var trimLua string

//go:embed scripts/seek.lua
var seekLua string

//go:embed scripts/mirror.lua
var mirrorLua string

//go:embed scripts/unmirror.lua
var unmirrorLua string

//go:embed scripts/guard.lua
var guardLua string

//go:embed scripts/epochs.lua
var epochsLua string

//go:embed scripts/raise_start.lua
var raiseStartLua string

//go:embed scripts/drop_segment.lua
var dropSegmentLua string

//go:embed scripts/raise_tiered.lua
var raiseTieredLua string

//go:embed scripts/lower_tiered.lua
var lowerTieredLua string

//go:embed scripts/raise_local.lua
var raiseLocalLua string

//go:embed scripts/untier.lua
var untierLua string

//go:embed scripts/untier_at.lua
var untierAtLua string

//go:embed scripts/trim_head.lua
var trimHeadLua string

//go:embed scripts/update_segment.lua
var updateSegmentLua string

//go:embed scripts/mark.lua
var markLua string

//go:embed scripts/restore.lua
var restoreLua string

//go:embed scripts/drop_rewrite.lua
var dropRewriteLua string

var (
	fenceScript         = redisio.NewScript(nextEpochLua + fenceLua)
	assignEpochScript   = redisio.NewScript(nextEpochLua + assignEpochLua)
	releaseScript       = redisio.NewScript(releaseLua)
	deleteScript        = redisio.NewScript(deleteLua)
	rollScript          = redisio.NewScript(firstOffsetLua + rollLua)
	moveTimesScript     = redisio.NewScript(moveTimesLua)
	trimScript          = redisio.NewScript(trimLua)
	seekScript          = redisio.NewScript(firstOffsetLua + seekLua)
	mirrorScript        = redisio.NewScript(mirrorLua)
	unmirrorScript      = redisio.NewScript(unmirrorLua)
	raiseStartScript    = redisio.NewScript(guardLua + epochsLua + raiseStartLua)
	dropSegmentScript   = redisio.NewScript(guardLua + dropSegmentLua)
	raiseTieredScript   = redisio.NewScript(guardLua + raiseTieredLua)
	lowerTieredScript   = redisio.NewScript(guardLua + lowerTieredLua)
	raiseLocalScript    = redisio.NewScript(guardLua + raiseLocalLua)
	untierScript        = redisio.NewScript(guardLua + epochsLua + untierLua)
	untierAtScript      = redisio.NewScript(guardLua + untierAtLua + epochsLua + untierLua)
	trimHeadScript      = redisio.NewScript(guardLua + trimHeadLua)
	updateSegmentScript = redisio.NewScript(guardLua + estimateLua + updateSegmentLua)

	markScript        = redisio.NewScript(guardLua + markLua)
	dropRewriteScript = redisio.NewScript(guardLua + dropRewriteLua)

	restoreScript = redisio.NewScript(restoreLua)
)

// FenceScript returns the fence script's SHA-1 and text, for tests that inspect the commands sent to Redis.
func FenceScript() (name, text string) { return fenceScript.SHA, fenceScript.Text }
