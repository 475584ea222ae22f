package backend

import "github.com/korvet-io/korvet/internal/config"

// BackupObstacle says why one snapshot of Redis and the store's files are not all of an installation, or returns "".
func BackupObstacle(c *config.Config) (string, error) {
	same, err := SameRedis(c)
	switch {
	case err != nil:
		return "", err
	case c.Redis.Cluster || !same:
		return "a Redis Cluster, or a second Redis for records, has no snapshot of one moment", nil
	case c.Storage.Remote.Catalog.Type != "korvet":
		return "an external catalog owns the tables' versions and locations", nil
	}
	return "", nil
}
