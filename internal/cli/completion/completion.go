// Package completion lets a shell complete the names of topics, groups, subjects and profiles.
package completion

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/profiles"
)

// completionTimeout bounds the wait after Tab.
const completionTimeout = 3 * time.Second

// nameSource lists the names that complete an argument or a flag of a command.
type nameSource func(context.Context, *cobra.Command) ([]string, error)

// lister has the name sources that depend on the user's environment.
type lister struct{ env *process.Env }

// plainName matches the names that every shell takes as one word. Any client can choose a group's name.
var plainName = regexp.MustCompile(`^[\pL\pN_.][\pL\pN_.:@/+=-]*$`)

// Add lets the shell complete names in a command tree. The arguments are found by the placeholders in each
// command's usage line, and flags by their names.
func Add(e *process.Env, cmd *cobra.Command) {
	s := lister{env: e}
	topics, groups := s.fromBroker(topicNames), s.fromBroker(groupNames)
	for flag, source := range map[string]nameSource{
		"topic": topics, "group": groups, "subject": s.subjectNames, "key-subject": s.subjectNames,
		"profile": s.profileNames, "to-profile": s.profileNames,
		"compression": fixedNames(slices.Collect(maps.Keys(cmdline.Codecs))...),
		"table":       fixedNames("auto", "json", "schema", "debezium", "debezium-flat", "raw"),
	} {
		if cmd.Flags().Lookup(flag) != nil {
			_ = cmd.RegisterFlagCompletionFunc(flag, complete(source)) // it fails only for an unknown flag
		}
	}
	var source nameSource
	switch _, placeholder, _ := strings.Cut(strings.ReplaceAll(cmd.Use, "[", ""), " "); {
	case cmd.Name() == "create":
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	case strings.HasPrefix(placeholder, "TOPIC"):
		source = topics
	case strings.HasPrefix(placeholder, "GROUP"):
		source = groups
	case strings.HasPrefix(placeholder, "SUBJECT"):
		source = s.subjectNames
	case strings.HasPrefix(placeholder, "NAME") && cmd.Parent().Name() == "profile":
		source = s.profileNames
	case cmd.Name() == "acls":
		source = fixedNames("add", "remove", "list")
	}
	if source != nil {
		cmd.ValidArgsFunction = completeArguments(source)
	}
	for _, sub := range cmd.Commands() {
		Add(e, sub)
	}
}

func completeArguments(source nameSource) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		switch {
		case len(args) == 0, strings.Contains(cmd.Use, "..."):
			names, directive := complete(source)(cmd, args, typed)
			return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(args, name) }), directive
		case strings.HasSuffix(cmd.Use, "FILE"):
			return nil, cobra.ShellCompDirectiveDefault
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
}

// complete offers nothing after an error: the command itself will explain it.
func complete(source nameSource) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
		defer cancel()
		names, _ := source(ctx, cmd)
		return slices.DeleteFunc(slices.Sorted(slices.Values(names)), func(name string) bool {
			return !strings.HasPrefix(name, typed) || !plainName.MatchString(name)
		}), cobra.ShellCompDirectiveNoFileComp
	}
}

func fixedNames(names ...string) nameSource {
	return func(context.Context, *cobra.Command) ([]string, error) { return names, nil }
}

func (s lister) fromBroker(list func(context.Context, *kadm.Client) ([]string, error)) nameSource {
	return func(ctx context.Context, cmd *cobra.Command) (names []string, err error) {
		err = connection.Of(s.env, cmd).WithClient(ctx, "korvet-completion", completionTimeout,
			func(ctx context.Context, client *kgo.Client) (err error) {
				names, err = list(ctx, kadm.NewClient(client))
				return err
			})
		return names, err
	}
}

func topicNames(ctx context.Context, admin *kadm.Client) ([]string, error) {
	topics, err := admin.ListTopics(ctx)
	return topics.Names(), err
}

func groupNames(ctx context.Context, admin *kadm.Client) ([]string, error) {
	groups, err := admin.ListGroups(ctx)
	return groups.Groups(), err
}

func (s lister) subjectNames(ctx context.Context, cmd *cobra.Command) ([]string, error) {
	var flag connection.RegistryFlag
	flag.Address, _ = cmd.Flags().GetString("schema-registry") // empty if there is no such flag
	registry, err := flag.Open(ctx, s.env, connection.Of(s.env, cmd))
	if err != nil {
		return nil, err
	}
	return registry.Subjects(ctx)
}

func (s lister) profileNames(_ context.Context, cmd *cobra.Command) ([]string, error) {
	names, err := s.env.Profiles().Names()
	if cmd.Name() == "use" {
		names = append(names, profiles.None)
	}
	return names, err
}
