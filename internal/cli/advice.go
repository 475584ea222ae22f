package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
)

// nextStep returns what to do about a command's error, or "" if there is nothing to add to the error's own text.
func nextStep(cmd *cobra.Command, err error) string {
	is := func(targets ...error) bool {
		return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
	}
	switch {
	case usage.IsError(err):
		return fmt.Sprintf("Run '%s --help' for usage.", cmd.CommandPath())
	case cmd.Flags().Lookup("schema-registry") != nil && connection.RegistryAdvice(err) != "":
		return connection.RegistryAdvice(err)
	case errors.As(err, new(connection.UnreachableError)):
		return "Start a broker with 'korvet server', or give its address with -b, " + config.BootstrapVariable +
			" or a profile."
	case is(kerr.UnknownTopicOrPartition):
		return "List the topics with 'korvet topics list', or add one with 'korvet topics create'."
	case is(kerr.TopicAlreadyExists):
		return "Choose another name, or change the topic with 'korvet topics alter'."
	case is(kerr.GroupIDNotFound):
		return "List the groups with 'korvet groups list'."
	case is(kerr.InvalidConfig):
		return "See 'korvet docs reference/topic-settings' for the settings and their values."
	case is(kerr.MessageTooLarge, kerr.RecordListTooLarge):
		return "Raise the limit with 'korvet topics alter TOPIC --config max.message.bytes=SIZE'."
	case is(kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed):
		return "Log in as another user, or have an administrator grant access with 'korvet acls add'."
	case is(kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism):
		return "Check the user, the password and the mechanism in the profile, --command-config or the --sasl flags."
	case is(context.DeadlineExceeded) && cmd.Flags().Lookup("timeout") != nil:
		return "Raise --timeout, or run 'korvet doctor' to find out what does not respond."
	case is(io.EOF) && cmd.Flags().Lookup("tls") != nil:
		return "The broker closed the connection. It may have stopped, or it requires TLS or a login: " +
			"use a profile, --command-config or the --tls and --sasl flags."
	}
	failed, ok := errors.AsType[*net.OpError](err)
	unreachable := ok && failed.Op == "dial"
	if unreachable || kerr.IsRetriable(err) {
		return "Run 'korvet doctor' with the broker's settings to check Redis, the store and the advertised addresses."
	}
	return ""
}
