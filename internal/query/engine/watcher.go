package engine

import (
	"sync"
	"syscall"
	"time"

	"github.com/korvet-io/korvet/internal/query/confine"
)

// watchInterval is how often a running query is measured.
const watchInterval = 20 * time.Millisecond

// watcher keeps a running query within the limits that DuckDB cannot enforce: all processes' memory, the disk's
// reserve, and the caller's quotas.
type watcher struct {
	pool    *pool
	job     *job
	session *session

	startCPU   time.Duration // what the process had used before this query
	chargedCPU time.Duration // what the quota has been told about this query
	isPaused   bool
	wasPaused  bool

	finished chan struct{}
	running  sync.WaitGroup
}

// watch starts a watcher, which must be finished.
func watch(p *pool, j *job, s *session) *watcher {
	w := &watcher{pool: p, job: j, session: s, startCPU: confine.CPU(s.process.Pid), finished: make(chan struct{})}
	w.running.Go(func() {
		for tick := time.Tick(watchInterval); ; {
			select {
			case <-tick:
				w.check()
			case <-w.finished:
				return
			}
		}
	})
	return w
}

// finish reports whether a quota has paused the query.
func (w *watcher) finish() (wasPaused bool) {
	close(w.finished)
	w.running.Wait()

	w.chargeCPU()
	w.setPaused(false)
	return w.wasPaused
}

func (w *watcher) check() {
	w.pool.limitMemory()
	spilled := w.limitSpill()
	pause := w.chargeCPU()
	w.setPaused(pause > 0)

	w.job.usage.Store(&usage{
		cpu: w.chargedCPU, memoryBytes: confine.Memory(w.session.process.Pid), spillBytes: spilled, isPaused: w.isPaused,
	})
}

// limitSpill stops a query that has spilled if others have filled the disk since it began. It returns the spilled bytes.
func (w *watcher) limitSpill() int64 {
	if w.session.grant.spillBytes == 0 {
		return 0
	}

	spilled := w.session.folder.Bytes()
	if spilled > 0 && w.pool.settings.SpareDisk() < 0 {
		w.session.stop(errSpillLimit(spilled))
	}
	return spilled
}

// chargeCPU counts the processor time since the last call against the caller's quota, and returns the pause that is due.
func (w *watcher) chargeCPU() time.Duration {
	used := max(confine.CPU(w.session.process.Pid)-w.startCPU, w.chargedCPU) // A process that has ended reports 0.
	pause := w.pool.settings.Throttle(w.job.caller, used-w.chargedCPU, 0)
	w.chargedCPU = used
	return pause
}

// setPaused stops or continues the process. Delaying only the caller's next query, as Kafka does with requests, would
// let each query take every core until its timeout.
func (w *watcher) setPaused(paused bool) {
	if paused == w.isPaused {
		return
	}

	signal := syscall.SIGCONT
	if paused {
		signal = syscall.SIGSTOP
		w.wasPaused = true
	}
	_ = w.session.process.Signal(signal) // It may have ended.
	w.isPaused = paused
}
