package metadata

// Healthy tells whether the last heartbeat was answered: in a Cluster, by at least one shard.
func (s *Store) Healthy() bool { return s.healthy.Load() }
