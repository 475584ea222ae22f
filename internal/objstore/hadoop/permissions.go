package hadoop

import (
	"errors"
	"io/fs"
	"path"
	"slices"

	"github.com/colinmarc/hdfs/v2"
)

const (
	// aclFlag marks the status of a file that has an ACL. Hadoop 2 sets aclBit in its permission instead.
	aclFlag = 1
	aclBit  = 1 << 12
)

// MakePrivate keeps new files and directories from all other users, whatever a default ACL says. It must be called
// before the first request.
func (c *Cluster) MakePrivate() {
	c.umask = 0o077
	c.aclsReplaceUmask = false
}

// umaskIn returns the umask for what is created in a directory, which need not exist yet.
//
// The name node limits an inherited ACL to the mode in the request. Hadoop's client therefore also sends the mode
// without the umask, which the library cannot do. So the umask is left out here if a default ACL applies.
func (s *Session) umaskIn(dir string) (fs.FileMode, error) {
	if !s.cluster.aclsReplaceUmask {
		return s.cluster.umask, nil
	}

	inherits, err := s.hasDefaultACL(dir)
	if inherits {
		return 0, nil
	}
	return s.cluster.umask, err
}

// hasDefaultACL reports whether a directory has a default ACL, or will inherit one when it is created.
func (s *Session) hasDefaultACL(dir string) (bool, error) {
	hasACL, err := s.hasACL(dir)
	var acl *hdfs.AclStatus
	if hasACL {
		acl, err = s.GetAclStatus(dir)
	}

	switch {
	case errors.Is(err, fs.ErrNotExist) && dir != "/":
		return s.hasDefaultACL(path.Dir(dir))
	case says(err, "ACLs has been disabled"): // A directory keeps its mark from the time before that.
		return false, nil
	case err != nil || !hasACL:
		return false, err
	}
	return slices.ContainsFunc(acl.Entries, func(e hdfs.AclEntry) bool { return e.Scope == hdfs.AclDefaultScope }), nil
}

// hasACL does not ask for the ACL itself, because a name node without support for ACLs would log each such request.
func (s *Session) hasACL(name string) (bool, error) {
	info, err := s.Stat(name)
	if err != nil {
		return false, err
	}

	status := info.Sys().(*hdfs.FileStatus)
	return status.GetFlags()&aclFlag != 0 || status.GetPermission().GetPerm()&aclBit != 0, nil
}

// makeDirectory also creates the missing parents.
func (s *Session) makeDirectory(dir string) error {
	umask, err := s.umaskIn(path.Dir(dir))
	if err != nil {
		return err
	}
	return s.MkdirAll(dir, 0o777&^umask)
}
