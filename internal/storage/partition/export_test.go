package partition

import "context"

// InterruptNextRead makes the partition's next read call f once it has taken its snapshot. No read may be running.
func (m *Manager) InterruptNextRead(ref Ref, f func()) error {
	p, err := m.get(ref)
	if err != nil {
		return err
	}
	p.reader.source = interruptedSource{p, f}
	return nil
}

type interruptedSource struct {
	*Partition
	interrupt func()
}

func (s interruptedSource) readSnapshot(ctx context.Context, start freshness, req ReadRequest) (snapshot, error) {
	s.reader.source = s.Partition
	defer s.interrupt()
	return s.Partition.readSnapshot(ctx, start, req)
}
