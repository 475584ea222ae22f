package doctor

import (
	"context"

	"github.com/dustin/go-humanize"

	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// childDir returns the data directory, if the Redis of the settings has one on this machine.
func (d diagnosis) childDir() (dir string, found bool) {
	dir, err := datadir.Dir(d.Config)
	if d.Redis.Peers.Enabled() {
		return dir, datadir.IsMember(d.Config)
	}
	return dir, d.Redis.Child && err == nil
}

// disk checks the free space of a child Redis.
func (d diagnosis) disk(context.Context) []Finding {
	dir, found := d.childDir()
	if !found {
		return nil
	}
	check := Check{Area: "disk", Subject: dir}
	s := pressure.NewDisk(dir, int64(d.Redis.ChildDiskReserve)).Space()
	switch {
	case s.Full():
		return []Finding{check.Fail(s.Problem(), pressure.DiskFix)}
	case s.Low():
		return []Finding{check.Warn(s.Problem(), pressure.DiskFix)}
	case s.Reserve == 0:
		return nil
	}
	return []Finding{check.Pass(humanize.IBytes(uint64(s.Free)) + " are free")}
}

// damagedEnds reports the writes that a child Redis has or may have lost, until the operator deletes the files that
// record the damage.
func (d diagnosis) damagedEnds(context.Context) (findings []Finding) {
	dir, found := d.childDir()
	if !found {
		return nil
	}
	effect := "the last writes before that start are lost"
	fix := "produce the lost records again if you can, then delete this file"
	if d.Redis.Peers.Enabled() {
		effect = "this member needed the primary's data; nothing is lost unless a loss is reported too"
		fix = "check the disk unless the machine lost power, then delete this file"
	}
	for _, path := range redisproc.DamagedEnds(dir) {
		findings = append(findings, Check{Area: "disk", Subject: path}.Warn(
			"this damaged end was cut off the append-only file, so "+effect, fix))
	}
	for _, path := range redisproc.UnconfirmedHoles(dir) {
		findings = append(findings, Check{Area: "disk", Subject: path}.Warn(
			"zeros between two commands of the append-only file were skipped: a full disk leaves them without loss, "+
				"but they may have replaced writes",
			"if the machine lost power or the disk filled up repeatedly, check the records from that time; "+
				"then delete this file"))
	}
	return findings
}
