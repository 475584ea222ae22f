package datadir

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// linkPath returns the symbolic link by which tables refer to a directory whose own path they cannot use. It returns ""
// if no link is needed, or if the link's path would be no better. The name depends only on the directory's path, so a
// lost link can be made again, and a copy of the directory gets another link.
func (t localTier) linkPath() string {
	links, err := redisproc.DefaultDir("tiers")
	if err != nil || config.IsTablePath(t.dir) || !config.IsTablePath(links) {
		return ""
	}

	sum := sha256.Sum256([]byte(t.dir))
	return filepath.Join(links, hex.EncodeToString(sum[:8]))
}

// link creates the link at linkPath, if there is such a path, and makes it the tier's directory.
func (t *localTier) link() error {
	link := t.linkPath()
	if link == "" {
		return nil
	}

	err := errors.Join(os.MkdirAll(t.dir, 0o755), os.MkdirAll(filepath.Dir(link), 0o755))
	if err == nil && !t.isAt(link) {
		err = os.Symlink(t.dir, link)
	}
	if err != nil {
		return err
	}

	t.dir = link
	return nil
}
