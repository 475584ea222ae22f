// Package usage has the error for an invalid command line, and the checks of arguments that commands share.
package usage

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/config/units"
)

// usageError reports an invalid command line.
type usageError struct{ error }

// Error marks err as a fault of the command line, for which the exit code is 2. The result does not wrap err.
func Error(err error) error { return usageError{err} }

// Errorf is Error for a formatted message.
func Errorf(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// IsError reports whether err is or wraps a result of Error.
func IsError(err error) bool { return errors.As(err, new(usageError)) }

// NoArgs refuses positional arguments, and suggests a similar subcommand.
func NoArgs(cmd *cobra.Command, args []string) error {
	if err := cobra.NoArgs(cmd, args); err != nil {
		cmd.SuggestionsMinimumDistance = 2
		if similar := cmd.SuggestionsFor(args[0]); len(similar) > 0 {
			err = fmt.Errorf("%w; did you mean %s?", err, strings.Join(similar, " or "))
		}
		return Error(err)
	}
	return nil
}

// OneTopic requires one argument, a topic's name, and removes its padding in place.
func OneTopic(_ *cobra.Command, args []string) error {
	TrimEach(args)
	switch {
	case len(args) == 0 || args[0] == "":
		return Errorf("the topic's name is missing")
	case len(args) > 1:
		return Errorf("unexpected argument %q: give exactly one topic", args[1])
	}
	return nil
}

// TrimEach removes the padding around each item, in place.
func TrimEach(items []string) []string {
	for i := range items {
		items[i] = units.Trim(items[i])
	}
	return items
}
