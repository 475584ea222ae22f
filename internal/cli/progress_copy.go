package cli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/operations/tablecopy"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// copyLogInterval is how often a move or a backup prints its progress if standard error is no terminal.
const copyLogInterval = 10 * time.Second

// showCopyProgress shows a status line, or without a terminal prints the status whenever it has changed.
func showCopyProgress(ctx context.Context, e *env, p *tablecopy.Progress) (stop func()) {
	text := func() string {
		s := p.Status()
		if s.TotalFiles == 0 {
			return cmp.Or(s.Activity, "checking the stores")
		}
		return fmt.Sprintf("%s: %d of %d files, %s of %s", s.Activity, s.Files, s.TotalFiles,
			sizeText(s.Bytes), sizeText(max(s.Bytes, s.TotalBytes)))
	}

	line := e.startProgress("")
	line.follow(text)
	if line.terminal != nil {
		return line.stop
	}

	ctx, stop = context.WithCancel(ctx)
	go func() {
		for printed := ""; wait.Sleep(ctx, copyLogInterval); {
			if now := text(); now != printed {
				fmt.Fprintln(e.err, now)
				printed = now
			}
		}
	}()
	return stop
}
