package audit

import (
	"context"
	"log/slog"
	"strconv"
	"sync"
	"time"
)

// gapDelay is how long omitted entries are counted before an entry reports them.
const gapDelay = 5 * time.Second

// Observer counts what happens to entries. Its methods must not block.
type Observer interface {
	// EntryOmitted counts an entry that exceeded the rate of its kind.
	EntryOmitted(kind string)
	// FileFailed counts an entry that went to the main log because the file did not take it.
	FileFailed()
}

// Options configure a Log.
type Options struct {
	// File gets the entries as JSON lines. If it is empty, Main gets them.
	File string
	// Main is the process's log. Its level does not apply to entries.
	Main     *slog.Logger
	Observer Observer
	Now      func() time.Time
}

// Log writes entries. It is safe for concurrent use, and a nil Log discards them.
type Log struct {
	opt    Options
	limits map[Kind]*limit // for the entries without success

	writing       sync.Mutex
	file          *file // nil: the main log gets the entries
	fileIsFailing bool

	gapMu    sync.Mutex
	gapTimer *time.Timer // nil unless omitted entries wait to be reported
}

// Open returns a log, which must be closed. It creates the file if necessary, but not its directory.
func Open(opt Options) (*Log, error) {
	l := &Log{opt: opt, limits: newLimits()}
	if opt.File == "" {
		return l, nil
	}

	l.file = &file{path: opt.File, mayCreate: true}
	if err := l.file.open(); err != nil {
		return nil, err
	}
	return l, nil
}

// Record writes an entry before it returns. Refusals, failed logins and failed changes are omitted above a rate.
func (l *Log) Record(e Entry) { l.TryRecord(e) }

// TryRecord is Record for a caller with a log line of its own that needs the same limit. It reports whether the entry
// was written, and if so how many of its kind were omitted since the last one.
func (l *Log) TryRecord(e Entry) (omitted int, written bool) {
	if l == nil {
		return 0, false
	}

	now := l.opt.Now()
	if limit := l.limits[e.Kind]; limit != nil && e.Outcome != OK {
		omitted, written = limit.admit(&e, now)
		if !written {
			l.opt.Observer.EntryOmitted(string(e.Kind))
			l.scheduleGaps()
			return 0, false
		}
	}

	if e.Time.IsZero() {
		e.Time = now
	}
	l.write(e.cleaned())
	return omitted, true
}

// write tries the file for every entry, so that it is used again as soon as it works.
func (l *Log) write(e Entry) {
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.file == nil {
		l.writeToMain(e)
		return
	}

	err := l.file.append(e)
	switch {
	case err != nil && !l.fileIsFailing:
		l.opt.Main.Error("cannot write the audit file: its entries go to this log until it works again", "error", err)
	case err == nil && l.fileIsFailing:
		l.opt.Main.Warn("the audit file works again: the entries that it lacks are in this log", "file", l.opt.File)
	}
	l.fileIsFailing = err != nil

	if err != nil {
		l.opt.Observer.FileFailed()
		l.writeToMain(e)
	}
}

// writeToMain bypasses the logger, which would apply the level.
func (l *Log) writeToMain(e Entry) {
	_ = l.opt.Main.Handler().Handle(context.Background(), e.record()) // There is no other place to report a failure.
}

// sync puts the file's entries on disk.
func (l *Log) sync() {
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.file != nil {
		_ = l.file.handle.Sync() // A pipe or a terminal cannot be synced.
	}
}

func (l *Log) scheduleGaps() {
	l.gapMu.Lock()
	defer l.gapMu.Unlock()
	if l.gapTimer == nil {
		l.gapTimer = time.AfterFunc(gapDelay, l.reportGaps)
	}
}

// reportGaps writes an entry for each kind of which some were omitted.
func (l *Log) reportGaps() {
	l.gapMu.Lock()
	defer l.gapMu.Unlock()
	if l.gapTimer != nil {
		l.gapTimer.Stop()
		l.gapTimer = nil
	}

	for kind, limit := range l.limits {
		if n := limit.takeUnreported(); n > 0 {
			gap := Entry{Time: l.opt.Now(), Kind: Gap, Reason: "the rate limit was exceeded"}
			l.write(gap.With("kind", string(kind)).With("omitted", strconv.Itoa(n)))
		}
	}
}

// Close reports the omitted entries and closes the file. Later entries go to the main log.
func (l *Log) Close() {
	if l == nil {
		return
	}
	l.reportGaps()
	l.sync()

	l.writing.Lock()
	defer l.writing.Unlock()
	if l.file != nil {
		l.file.close()
		l.file = nil
	}
}
