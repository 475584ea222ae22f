package progress

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// copyLogInterval is how often a move or a backup prints its progress if standard error is no terminal.
const copyLogInterval = 10 * time.Second

// ShowCopy shows a status line, or without a terminal prints the status whenever it has changed.
func ShowCopy(ctx context.Context, e *process.Env, p *tablecopy.Progress) (stop func()) {
	text := func() string {
		s := p.Status()
		if s.TotalFiles == 0 {
			return cmp.Or(s.Activity, "checking the stores")
		}
		return fmt.Sprintf("%s: %d of %d files, %s of %s", s.Activity, s.Files, s.TotalFiles,
			output.Size(s.Bytes), output.Size(max(s.Bytes, s.TotalBytes)))
	}

	line := Start(e, "")
	line.Follow(text)
	if line.terminal != nil {
		return line.Stop
	}

	ctx, stop = context.WithCancel(ctx)
	go func() {
		for printed := ""; wait.Sleep(ctx, copyLogInterval); {
			if now := text(); now != printed {
				fmt.Fprintln(e.Err, now)
				printed = now
			}
		}
	}()
	return stop
}
