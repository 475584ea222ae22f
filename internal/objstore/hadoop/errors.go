package hadoop

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/colinmarc/hdfs/v2"
)

// ErrNoNameNode means that another kind of server has the address.
var ErrNoNameNode = errors.New("the server is not a name node: use the port in dfs.namenode.rpc-address")

// ErrNoneActive means that no session could be started, for a reason that may pass.
var ErrNoneActive = errors.New("no active name node can be reached")

// ErrErasureCoded means that a directory has a policy whose files the library can neither write nor read.
var ErrErasureCoded = errors.New("the directory is erasure-coded: run hdfs ec -setPolicy -replicate -path on it")

var errHangUp = errors.New("the name node closes the connection: if it uses Kerberos, " +
	"Hadoop's settings need hadoop.security.authentication=kerberos")

// isHangUp recognizes the ways in which a refused login shows. The library does not pass the name node's reason on.
func isHangUp(err error) bool {
	signs := []string{"unexpected sequence number", "broken pipe", "connection reset", "EOF"}
	return slices.ContainsFunc(signs, func(sign string) bool { return strings.Contains(err.Error(), sign) })
}

// Final marks an operation's error, so that Do does not repeat the operation. It keeps nil.
func Final(err error) error {
	if err == nil {
		return nil
	}
	return finalError{err}
}

type finalError struct{ error }

func (e finalError) Unwrap() error { return e.error }

// mayPass reports whether another attempt, perhaps at another node, can succeed.
func mayPass(err error) bool {
	_, final := errors.AsType[finalError](err)
	lasting := []error{
		fs.ErrNotExist, fs.ErrExist, fs.ErrPermission, fs.ErrInvalid, syscall.EDQUOT,
		ErrNoNameNode, ErrErasureCoded, context.Canceled,
	}
	return !final && !slices.ContainsFunc(lasting, func(kind error) bool { return errors.Is(err, kind) })
}

// explain gives an error of the library its kind and the name node's reason. It drops the path, which may be that of
// a temporary file: callers compare texts to log a repeated failure once.
func (s *Session) explain(err error) error {
	if s.sockets.foreign.Load() {
		return ErrNoNameNode
	}
	if withPath, ok := err.(*fs.PathError); ok {
		err = withPath.Err
	}
	if err == fs.ErrPermission {
		return fmt.Errorf("%w for the HDFS user %s", err, s.User())
	}
	if errors.Is(err, hdfs.ErrErasureCoded) {
		return ErrErasureCoded
	}
	remote, ok := err.(hdfs.Error)
	if !ok {
		return err
	}

	reason, _, _ := strings.Cut(remote.Message(), "\n")
	class := strings.TrimPrefix(path.Ext(remote.Exception()), ".")
	switch {
	case class == "FileNotFoundException":
		return fs.ErrNotExist
	case class == "AccessControlException":
		return fmt.Errorf("%w: %s", fs.ErrPermission, reason)
	case strings.Contains(class, "Quota"), strings.HasSuffix(class, "MaxDirectoryItemsExceededException"):
		return fmt.Errorf("%w: %s", syscall.EDQUOT, reason)
	case class == "InvalidPathException", class == "ParentNotDirectoryException", strings.HasSuffix(class, "TooLongException"):
		return fmt.Errorf("%w: %s", fs.ErrInvalid, reason)
	case strings.Contains(reason, "in safe mode"):
		return Final(errors.New("the name node is in safe mode"))
	}
	return fmt.Errorf("%s: %s", class, reason)
}

// says reports whether an error is the name node's, and has a text in its message.
func says(err error, text string) bool {
	var remote hdfs.Error
	return errors.As(err, &remote) && strings.Contains(remote.Message(), text)
}
