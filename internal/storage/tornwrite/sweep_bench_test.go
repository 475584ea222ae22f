package tornwrite

import (
	"testing"
)

// BenchmarkSweep sweeps 10,000 partitions, each with a few producers and an abort.
func BenchmarkSweep(b *testing.B) {
	f := newFixture(b, "--rename-command", "BGREWRITEAOF", "")
	f.fence()
	for range 5 {
		f.appendRecords()
	}
	f.abort(1)
	f.do("EVAL", `for _, key in ipairs(redis.call('KEYS', '*')) do
		for n = 1, 9999 do redis.call('COPY', key, (string.gsub(key, ':t:0', ':t:' .. n))) end
	end`, "0")
	file := f.ReadAOF()

	for b.Loop() {
		b.StopTimer()
		f.restart(file)
		b.StartTimer()
		f.sweep()
	}
}
