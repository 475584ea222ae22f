package provision

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"syscall"
)

// asUser lets root call f with another user's rights, in the whole process. Files then belong to that user, and a link in
// that user's folders cannot lead to a file that only root may write. For anyone else it just calls f.
func asUser(uid, gid int, f func() error) (err error) {
	if os.Geteuid() != 0 || uid == 0 {
		return f()
	}

	ownGID := os.Getegid()
	ownGroups, err := syscall.Getgroups()
	if err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, syscall.Seteuid(0), syscall.Setegid(ownGID), syscall.Setgroups(ownGroups))
	}()

	if err := errors.Join(syscall.Setgroups(groupsOf(uid)), syscall.Setegid(gid), syscall.Seteuid(uid)); err != nil {
		return fmt.Errorf("act as user %d: %w", uid, err)
	}
	return f()
}

// groupsOf returns none if they cannot be read, which only takes rights away.
func groupsOf(uid int) (gids []int) {
	account, err := user.LookupId(strconv.Itoa(uid))
	if err != nil {
		return nil
	}

	ids, _ := account.GroupIds()
	for _, id := range ids {
		gid, _ := strconv.Atoi(id) // They are numbers on Unix.
		gids = append(gids, gid)
	}
	return gids
}
