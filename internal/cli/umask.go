package cli

import "syscall"

// KeepOwnerAccess removes the owner's bits from the umask, so that this process and its Redis can use the files that
// they create. It must be called before any goroutine creates one.
func KeepOwnerAccess() {
	inherited := syscall.Umask(0o077)
	syscall.Umask(inherited & 0o077)
}
