package redisproc

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// restoreAdvice is the first cure for a single machine.
const restoreAdvice = "Restore the data directory from a backup, after moving it aside, since it has the later writes"

// damageGuide names the manual's list of cures.
const damageGuide = "'korvet docs runbooks/damaged-aof'"

// damageError means that the append-only file cannot be loaded until an operator has chosen a cure.
type damageError struct {
	problem string
	cut     string // how to give up the damaged part, if that is possible
}

func (e *damageError) Error() string {
	if e.cut == "" {
		return fmt.Sprintf("%s. %s, or see %s", e.problem, restoreAdvice, damageGuide)
	}
	return fmt.Sprintf("%s. %s. Or %s", e.problem, restoreAdvice, e.cut)
}

// adviseMember replaces the cures in a damageError with those for a member, and returns other errors as they are. A
// member that is restored from a backup would have forgotten its votes.
func adviseMember(err error, dir string) error {
	damage, isDamage := errors.AsType[*damageError](err)
	if !isDamage {
		return err
	}

	otherwise := "see " + damageGuide
	if damage.cut != "" {
		otherwise = damage.cut
	}
	return fmt.Errorf("%s. Never restore a member from a backup. If the other members have a primary, move %s away "+
		"and start again: the member starts empty and copies all data from them. Otherwise %s",
		damage.problem, aofPath(dir), otherwise)
}

// damageBeforeCommands describes damage that commands follow.
func damageBeforeCommands(dir string, cuts []cut) error {
	var lost int64
	var commands []string
	for _, c := range cuts {
		lost += c.size - c.at
		quoted := "'" + strings.ReplaceAll(c.path, "'", `'\''`) + "'"
		commands = append(commands, fmt.Sprintf("truncate -s %d %s", c.at, quoted))
	}

	return &damageError{
		problem: fmt.Sprintf("the append-only file %s is damaged after byte %d, and later writes follow. "+
			"Nothing was changed", cuts[0].path, cuts[0].at),
		cut: fmt.Sprintf("give up the %d bytes of writes from the damage on: keep a copy of %s, run %s, and start again",
			lost, dir, strings.Join(commands, " && ")),
	}
}

// loadFailure matches the log of a server that has refused its files.
var loadFailure = regexp.MustCompile(`(?i)Bad file format|Unknown command .* reading the append|RDB preamble|` +
	`RDB base file|RDB CRC error|Internal error in RDB|Unexpected end of file|AOF manifest|append log file .* exist`)

// exitError describes a server that exited while it started, given the end of its log.
func exitError(log string, resuming bool) error {
	problem := "start redis: it exited with this log:\n" + log
	if resuming || !loadFailure.MatchString(log) {
		return errors.New(problem)
	}
	return &damageError{problem: problem + "\nIts append-only file is damaged"}
}
