package stores

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/objstore"
)

// modeOf returns the mode of a file or directory as ls prints it. With an ACL, the group's place shows the ACL's mask.
func (c *miniCluster) modeOf(t *testing.T, name string) string {
	mode, _, _ := strings.Cut(c.run(t, "dfs -ls -d /korvet"+name), " ")
	return mode
}

func TestHDFSGivesNewFilesADefaultACLOrElseTheUmask(t *testing.T) {
	c := startHDFS(t, 1, 1, "dfs.namenode.acls.enabled=true", "fs.permissions.umask-mode=u=rwx,g=rx,o=")
	c.run(t, "dfs -mkdir /korvet/default /korvet/access", "dfs -chown -R korvet /korvet",
		"dfs -setfacl -m default:user:spark:rwx /korvet/default", "dfs -setfacl -m user:spark:rwx /korvet/access")
	usual := openHDFS(t, c.root, objstore.HDFS{})
	withoutPOSIX := openHDFS(t, c.root, objstore.HDFS{ConfDir: hadoopSettings(t, "dfs.namenode.posix.acl.inheritance.enabled=false")})
	private, err := objstore.OpenPrivate(t.Context(), c.root, objstore.S3{})
	must(t, err)

	for dir, want := range map[string]struct {
		store           objstore.Store
		directory, file string
	}{
		"/plain":           {usual, "drwxr-x---", "-rw-r-----"},
		"/access/new":      {usual, "drwxr-x---", "-rw-r-----"},
		"/default/new":     {usual, "drwxrwx---+", "-rw-rw----+"},
		"/default/older":   {withoutPOSIX, "drwxr-x---+", "-rw-r-----+"},
		"/default/private": {private, "drwx------+", "-rw-------+"},
	} {
		must(t, want.store.Put(t.Context(), c.root+dir+"/data/file", strings.NewReader("rows")))
		must(t, want.store.PutIfAbsent(t.Context(), c.root+dir+"/metadata/file", []byte("commit")))

		for name, mode := range map[string]string{
			"": want.directory, "/data": want.directory, "/metadata": want.directory,
			"/data/file": want.file, "/metadata/file": want.file,
		} {
			if got := c.modeOf(t, dir+name); got != mode {
				t.Errorf("%s has the mode %s, want %s", dir+name, got, mode)
			}
		}
	}
}
