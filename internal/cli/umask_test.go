package cli

import (
	"syscall"
	"testing"
)

func TestTheUmaskRestrictsOnlyOtherUsers(t *testing.T) {
	before := syscall.Umask(0o327)
	KeepOwnerAccess()
	got := syscall.Umask(before)

	if got != 0o027 {
		t.Errorf("umask %03o", got)
	}
}
