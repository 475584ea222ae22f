// Package renamed translates the names that settings had in earlier releases, which keep working.
package renamed

import "strings"

// The settings of the recovery file were named after backups up to 0.7.0.
const (
	FormerRecoveryFile = "korvet.storage.remote.backup."
	RecoveryFile       = "korvet.storage.remote.recovery-file."
)

// Current returns today's name of a setting, or of its flag or environment variable.
func Current(name string) string {
	return strings.NewReplacer(
		FormerRecoveryFile, RecoveryFile,
		"KORVET_STORAGE_REMOTE_BACKUP_", "KORVET_STORAGE_REMOTE_RECOVERY_FILE_",
		"korvet.console.allowed-hosts", "korvet.http.allowed-hosts", // korvet init has written it
		"KORVET_CONSOLE_ALLOWED_HOSTS", "KORVET_HTTP_ALLOWED_HOSTS",
	).Replace(name)
}
