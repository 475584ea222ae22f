package partition

import (
	"slices"
	"sync"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// EpochMemory passes the highest leader epoch that a broker has told clients on to its next process. Its methods must
// not block.
type EpochMemory interface {
	// InheritedEpoch returns what the earlier processes saved, or 0.
	InheritedEpoch() int32
	// SaveEpoch is called with rising epochs.
	SaveEpoch(epoch int32)
}

// maxRememberedServers bounds usedEpochs.unused. Forgetting a server only makes its next epochs higher.
const maxRememberedServers = 1024

// usedEpochs keeps epochs rising where Redis's clock does not: if Redis loses an epoch within a second of assigning it,
// or if the next server's clock is behind. It is safe for concurrent use.
type usedEpochs struct {
	memory EpochMemory // may be nil

	mu      sync.Mutex
	highest int32 // of all partitions
	unused  map[redisio.Identity]int32
}

func newUsedEpochs(memory EpochMemory) *usedEpochs {
	u := &usedEpochs{memory: memory, unused: map[redisio.Identity]int32{}}
	if memory != nil {
		u.highest = memory.InheritedEpoch()
	}
	return u
}

// add records epochs that clients are about to learn.
func (u *usedEpochs) add(epochs ...int32) {
	if len(epochs) == 0 {
		return
	}
	highest := slices.Max(epochs)

	u.mu.Lock()
	defer u.mu.Unlock()
	if highest <= u.highest {
		return
	}
	u.highest = highest
	if u.memory != nil {
		u.memory.SaveEpoch(highest)
	}
}

// unusedOn returns an epoch above all that this broker had used when it met a server, which may have lost them.
func (u *usedEpochs) unusedOn(server redisio.Identity) int32 {
	u.mu.Lock()
	defer u.mu.Unlock()
	if epoch, met := u.unused[server]; met {
		return epoch
	}

	if len(u.unused) == maxRememberedServers {
		clear(u.unused)
	}
	u.unused[server] = u.highest + 1
	return u.unused[server]
}
