package hadoop

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"time"
)

// claimPatience is how long a writer waits for another's claim before it takes that writer for dead.
const claimPatience = 2 * time.Second

var errClaimLost = errors.New("another writer has removed this one's claim")

// PutIfAbsent creates a complete file, or returns fs.ErrExist. After a retry, that file may be the caller's own.
//
// The library's rename always replaces a file, but HDFS never lets it replace a directory that has entries. So a writer
// renames a directory with its uniquely named file to the target's claim, checks that the target is absent, and renames
// the file from the claim to the target. That last step succeeds only if the file has been in the claim since before
// the check. No other file can have been there meanwhile, so nobody else has created the target. This holds however
// late a request arrives, and whoever removes a claim.
func (c *Cluster) PutIfAbsent(ctx context.Context, name string, body []byte) error {
	claim := path.Join(path.Dir(name), TempPrefix+"claim-"+path.Base(name))

	return c.withTemp(ctx, path.Dir(name), func(s *Session, temp string) error {
		own := path.Base(temp)
		if err := s.makeDirectory(temp); err != nil {
			return err
		}
		if err := s.write(path.Join(temp, own), &source{head: body}); err != nil {
			return err
		}
		if err := s.claim(temp, claim); err != nil {
			return err
		}

		err := s.publish(path.Join(claim, own), name)
		if err != nil {
			_ = s.Remove(path.Join(claim, own)) // Otherwise the next writer or the sweep removes it.
		}
		_ = s.Remove(claim) // This fails if another writer has the claim by now.
		return err
	})
}

// claim renames a directory to the claim, once no other writer's file is in it.
func (s *Session) claim(temp, claim string) error {
	isTaken := func(err error) bool { return says(err, "is not empty") }
	waitingSince := time.Now()

	return s.poll(func() error {
		if time.Since(waitingSince) > min(claimPatience, s.cluster.timeout/2) {
			waitingSince = time.Now()
			if err := s.RemoveAll(claim); err != nil {
				return err
			}
		}
		return s.Rename(temp, claim)
	}, isTaken)
}

func (s *Session) publish(claimed, name string) error {
	_, err := s.Stat(name)
	if err == nil {
		return fs.ErrExist
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	err = s.Rename(claimed, name)
	if errors.Is(err, fs.ErrNotExist) {
		return errClaimLost
	}
	return err
}
