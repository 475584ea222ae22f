package tiermove

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// storeClockStep is the precision of the times in a listing.
const storeClockStep = time.Second

// catchUp copies everything but the tables' metadata files, while the source changes. A table's file can be deleted
// after a pass has planned to copy it. But if the next pass still needs that file, the table is damaged.
func (m *Mover) catchUp(ctx context.Context) error {
	var missedBefore []string
	for {
		p, err := m.pass(ctx, false)
		if err != nil {
			return err
		}

		missed := p.MissingFromTables()
		for _, name := range missed {
			if slices.Contains(missedBefore, name) {
				return m.missingError(name)
			}
		}
		if len(missed) == 0 {
			return nil
		}
		missedBefore = missed
	}
}

// complete makes the target a whole copy of a source that does not change.
func (m *Mover) complete(ctx context.Context) error {
	p, err := m.pass(ctx, true)
	if err != nil {
		return err
	}

	if missed := p.MissingFromTables(); len(missed) > 0 {
		return m.missingError(missed[0])
	}
	if missed := p.Missing(); len(missed) > 0 {
		return fmt.Errorf("%q is not as the store has listed it: repeat the command once all brokers and workers "+
			"have stopped, and all nodes of the store are in sync", m.Source.Folder+missed[0])
	}

	if err := m.renewLatestRecoveryFile(ctx, p); err != nil {
		return err
	}
	return m.checkOwner(ctx)
}

func (m *Mover) missingError(name string) error {
	return fmt.Errorf("%q is needed but missing: restore it, or delete its topic", m.Source.Folder+name)
}

// pass brings the target up to date once, and records that all its objects were read back.
func (m *Mover) pass(ctx context.Context, withMetadata bool) (*tablecopy.Plan, error) {
	m.Progress.Begin("reading the tables", 0, 0)
	p, err := m.planner.Plan(ctx, withMetadata)
	if err != nil {
		return nil, err
	}
	if err := m.copier.Mirror(ctx, p); err != nil {
		return nil, err
	}

	m.totals.Tables, m.totals.Files, m.totals.Bytes = p.Copied()
	if err := m.checkOwner(ctx); err != nil {
		return nil, err
	}
	return p, m.Target.Write(ctx, movestate.Verified, m.move)
}

// renewLatestRecoveryFile writes the latest recovery file again if several clusters have left such files in the source.
// A recovery chooses among them by the store's times, which a copy does not keep.
func (m *Mover) renewLatestRecoveryFile(ctx context.Context, p *tablecopy.Plan) error {
	var latest tablecopy.File
	clusters := map[string]bool{}
	for _, f := range p.Files() {
		if !strings.HasPrefix(f.Name, recoveryfile.Folder+"/") {
			continue
		}
		clusters[path.Dir(f.Name)] = true
		if latest.Name == "" || f.Modified.After(latest.Modified) {
			latest = f
		}
	}

	if len(clusters) < 2 {
		return nil
	}
	if !wait.Sleep(ctx, storeClockStep) {
		return ctx.Err()
	}
	return m.copier.CopyAgain(ctx, p, latest.Name)
}
