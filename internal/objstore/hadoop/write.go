package hadoop

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"path"
	"time"

	"github.com/colinmarc/hdfs/v2"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// TempPrefix begins the name of a file or directory that belongs to an unfinished write.
const TempPrefix = ".unfinished-"

const (
	// replayBytes is how much of a body is kept for another attempt.
	replayBytes = 8 << 20
	// pipelineTries is how many pipelines one attempt asks for. If one of three data nodes is down, every third works.
	pipelineTries = 12
	// fewestReplicas is the length of a pipeline after a longer one has failed.
	fewestReplicas = 2
	// largeBlock lets a data file stay with a pipeline that works, since only the first one can be tried again.
	largeBlock = 1 << 30
)

// source is a body whose beginning can be read again.
type source struct {
	head  []byte
	rest  io.Reader // nil if head is all
	spent bool      // rest has been read from
}

func (b *source) Read(p []byte) (int, error) {
	if b.rest == nil {
		return 0, io.EOF
	}

	b.spent = true
	n, err := b.rest.Read(p)
	if err != io.EOF {
		err = Final(err)
	}
	return n, err
}

// Put writes a file under a temporary name, and then lets it replace any file of the given name.
func (c *Cluster) Put(ctx context.Context, name string, body io.Reader) error {
	head, err := io.ReadAll(io.LimitReader(body, replayBytes))
	if err != nil {
		return err
	}
	content := &source{head: head}
	if len(head) == replayBytes {
		content.rest = body
	}

	return c.withTemp(ctx, path.Dir(name), func(s *Session, temp string) error {
		err := s.write(temp, content)
		if err == nil {
			err = s.Rename(temp, name)
		}
		if content.spent {
			return Final(s.explain(err))
		}
		return err
	})
}

// CheckDirectory creates a directory if it is missing, and tests whether it takes files. It uses no data node.
func (c *Cluster) CheckDirectory(ctx context.Context, dir string) error {
	return c.withTemp(ctx, dir, func(s *Session, temp string) error {
		if err := s.write(temp, &source{}); err != nil {
			return err
		}
		return s.Remove(temp)
	})
}

// withTemp is Do with a new temporary name in dir for each attempt. It removes what failed attempts leave there.
func (c *Cluster) withTemp(ctx context.Context, dir string, operation func(s *Session, temp string) error) error {
	var left []string
	err := c.Do(ctx, func(s *Session) error {
		temp := path.Join(dir, TempPrefix+rand.Text())
		err := operation(s, temp)
		if err == nil {
			return nil
		}

		if s.RemoveAll(temp) != nil {
			left = append(left, temp)
			s.sockets.close() // The session would renew the file's lease.
		}
		return err
	})

	if len(left) > 0 {
		go c.discard(left)
	}
	return err
}

// discard tries for a short time to remove temporary files. What it misses is swept as an orphan.
func (c *Cluster) discard(names []string) {
	ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
	defer cancel()

	for _, name := range names {
		_ = c.Do(ctx, func(s *Session) error { return s.RemoveAll(name) })
	}
}

// write creates a complete file.
//
// The name node offers a dead data node for ten minutes, and the library cannot exclude one. In a small cluster, every
// full pipeline would fail for that long. So further tries take a shorter one, and the name node adds the other copies.
func (s *Session) write(name string, content *source) error {
	defaults, err := s.ServerDefaults()
	if err != nil {
		return err
	}
	wanted := cmp.Or(s.cluster.replication, defaults.Replication)
	replicas := wanted
	blockSize := defaults.BlockSize

	deadline := time.Now().Add(2 * s.cluster.timeout)
	for try := 1; ; try++ {
		err = s.writeOnce(name, content, replicas, blockSize)
		exhausted := content.spent || try == pipelineTries || time.Now().After(deadline)
		if exhausted || !hdfs.IsErrWritePipelineFailed(err) {
			break
		}

		if err := s.Remove(name); err != nil {
			return err
		}
		replicas = min(wanted, fewestReplicas)
		if content.rest != nil {
			blockSize = max(blockSize, largeBlock)
		}
	}

	if err == nil && replicas < wanted {
		err = s.SetReplication(name, uint16(wanted))
	}
	return err
}

func (s *Session) writeOnce(name string, content *source, replicas int, blockSize int64) error {
	w, err := s.create(name, replicas, blockSize)
	if err != nil {
		return err
	}

	err = s.fill(w, io.MultiReader(bytes.NewReader(content.head), content), blockSize)
	if err != nil {
		_ = w.Abandon() // This stops the writer's goroutines, even if it fails.
	}
	return err
}

// create also creates the missing directories.
func (s *Session) create(name string, replicas int, blockSize int64) (*hdfs.FileWriter, error) {
	umask, err := s.umaskIn(path.Dir(name))
	if err != nil {
		return nil, err
	}

	w, err := s.CreateFile(name, replicas, blockSize, 0o666&^umask)
	if !errors.Is(err, fs.ErrNotExist) {
		return w, err
	}

	if err := s.MkdirAll(path.Dir(name), 0o777&^umask); err != nil {
		return nil, err
	}
	return s.CreateFile(name, replicas, blockSize, 0o666&^umask)
}

// fill writes and closes a file. It syncs each block, which closing would leave in the data nodes' memory.
func (s *Session) fill(w *hdfs.FileWriter, body io.Reader, blockSize int64) error {
	for full := true; full; {
		n, err := io.Copy(w, io.LimitReader(body, blockSize))
		if err == nil {
			err = w.Sync()
		}
		if err != nil {
			return err
		}
		full = n == blockSize
	}

	// Until a data node has reported the last block, the file stays open and its size is not final.
	return s.poll(w.Close, hdfs.IsErrReplicating)
}

// poll repeats a call while its error says to wait, for at most the cluster's timeout.
func (s *Session) poll(call func() error, mustWait func(error) bool) error {
	ctx, cancel := context.WithTimeout(s.sockets.life, s.cluster.timeout)
	defer cancel()

	backoff := wait.Backoff{First: time.Millisecond, Max: firstPause}
	for {
		err := call()
		if !mustWait(err) || !backoff.Sleep(ctx) {
			return err
		}
	}
}
