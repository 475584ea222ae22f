package doctor

import (
	"context"
	"io"

	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// foreignFiles reports that the child Redis cannot start because another version has written its files.
func (d diagnosis) foreignFiles(ctx context.Context) []Finding {
	dir, found := d.childDir()
	if !found && !d.Redis.Configured { // A broker that is given no Redis runs a child too.
		defaultDir, err := datadir.Dir(d.Config)
		dir, found = defaultDir, err == nil
	}
	binary, err := redisproc.System(io.Discard).Find()
	if !found || err != nil {
		return nil
	}

	files := redisproc.FindForeignFiles(ctx, binary, dir)
	if files == nil {
		return nil
	}
	return []Finding{Check{Area: "disk", Subject: files.Path}.Fail(files.Problem(), files.Cure(d.Redis.Peers.Enabled()))}
}
