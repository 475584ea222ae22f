package datadir

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// defaultRedisFile is in the data directory of a broker that has kept its data in the Redis at the default address,
// although no setting named that Redis.
const defaultRedisFile = "default-redis.txt"

// checkDefaultAddress keeps a child Redis from silently replacing an installation in the Redis at the default address.
// korvet.redis.child=true allows that, and the choice then holds without the setting.
func checkDefaultAddress(ctx context.Context, r config.Redis, dir string) error {
	marker := filepath.Join(dir, defaultRedisFile)
	if r.Child {
		_ = os.Remove(marker) // If it stays, a start without the setting is refused.
		return nil
	}

	// A child gets its password only after this check, so the server need not be asked at each start.
	password, _ := redisproc.Password(dir)
	_, err := os.Stat(marker)
	installed := err == nil || (password == "" && backend.HoldsInstallation(ctx, r))
	if !installed {
		return nil
	}
	return fmt.Errorf("this machine has an installation in the Redis at %s, which korvet uses only if you name it: "+
		"set korvet.redis.uri=redis://%[1]s; or set korvet.redis.child=true to go on without that data", r.Address())
}
