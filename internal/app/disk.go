package app

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/korvet-io/korvet/internal/admin/doctor"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// diskFix is the advice for a data directory whose disk is almost full.
const diskFix = "free space on that disk, or trim or delete topics"

// diskProblem describes the effect of a disk that is low on space, or returns "".
func diskProblem(s pressure.Space) string {
	if !s.Low() {
		return ""
	}
	effect := "producers are slowed down"
	if s.Full() {
		effect = "records are refused"
	}
	return fmt.Sprintf("the disk of the data directory is almost full, so %s: %s are free, and the reserve is %s",
		effect, humanize.IBytes(uint64(max(0, s.Free))), humanize.IBytes(uint64(s.Reserve)))
}

// disk checks the free space of a child Redis.
func (d diagnosis) disk(context.Context) []doctor.Finding {
	dir, err := (&Broker{cfg: *d.Config}).childDir()
	if !d.Redis.Child || err != nil {
		return nil
	}
	check, s := doctor.Check{Area: "disk", Subject: dir}, pressure.NewDisk(dir, int64(d.Redis.ChildDiskReserve)).Space()
	switch {
	case s.Full():
		return []doctor.Finding{check.Fail(diskProblem(s), diskFix)}
	case s.Low():
		return []doctor.Finding{check.Warn(diskProblem(s), diskFix)}
	case s.Reserve == 0:
		return nil
	}
	return []doctor.Finding{check.Pass(humanize.IBytes(uint64(s.Free)) + " are free")}
}

// damagedEnds reports the writes that a child Redis has lost, until the operator deletes the copies of the damage.
func (d diagnosis) damagedEnds(context.Context) (findings []doctor.Finding) {
	dir, err := (&Broker{cfg: *d.Config}).childDir()
	if !d.Redis.Child || err != nil {
		return nil
	}
	for _, path := range redisproc.DamagedEnds(dir) {
		findings = append(findings, doctor.Check{Area: "disk", Subject: path}.Warn(
			"this damaged end was cut off the append-only file, so the last writes before that start are lost",
			"produce the lost records again if you can, then delete this file"))
	}
	return findings
}

// sharedDisk is a store on the disk of the child Redis. Its data files leave room for Redis's append-only file, and for
// the commits that expire and delete tables.
type sharedDisk struct {
	objstore.Store
	disk *pressure.Disk
}

func (s sharedDisk) Put(ctx context.Context, location string, body io.Reader) error {
	if strings.HasSuffix(location, ".parquet") {
		body = spaceCheckingReader{body: body, disk: s.disk, freeing: ctx.Value(freeingKey{}) != nil}
	}
	return s.Store.Put(ctx, location, body)
}

// spaceCheckingReader fails once the disk has no room for data files.
type spaceCheckingReader struct {
	body    io.Reader
	disk    *pressure.Disk
	freeing bool // see freeingKey
}

func (r spaceCheckingReader) Read(p []byte) (int, error) {
	s := r.disk.Space()
	mayUseReserve := r.freeing && s.RoomToFree() > 0
	if s.Exhausted() && !mayUseReserve {
		return 0, fmt.Errorf("%w: the rest of the disk is kept for Redis", objstore.ErrFull)
	}
	return r.body.Read(p)
}
