package cli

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

	"github.com/korvet-io/korvet/internal/cli/profiles"
)

// completionTimeout bounds the wait after Tab.
const completionTimeout = 3 * time.Second

// nameSource lists the names that complete an argument or a flag of a command.
type nameSource func(context.Context, *cobra.Command) ([]string, error)

// plainName matches the names that every shell takes as one word. Any client can choose a group's name.
var plainName = regexp.MustCompile(`^[\pL\pN_.][\pL\pN_.:@/+=-]*$`)

// addCompletions lets the shell complete names in a command tree. The arguments are found by the placeholders in each
// command's usage line, and flags by their names.
func (e *env) addCompletions(cmd *cobra.Command) {
	topics, groups := e.fromBroker(topicNames), e.fromBroker(groupNames)
	for flag, source := range map[string]nameSource{
		"topic": topics, "group": groups, "subject": e.subjectNames, "key-subject": e.subjectNames,
		"profile": e.profileNames, "to-profile": e.profileNames,
		"compression": fixedNames(slices.Collect(maps.Keys(producerCodecs))...),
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
		source = e.subjectNames
	case strings.HasPrefix(placeholder, "NAME") && cmd.Parent().Name() == "profile":
		source = e.profileNames
	case cmd.Name() == "acls":
		source = fixedNames("add", "remove", "list")
	}
	if source != nil {
		cmd.ValidArgsFunction = completeArguments(source)
	}
	for _, sub := range cmd.Commands() {
		e.addCompletions(sub)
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

// connectionOf resolves a command's connection flags, or the defaults if it has none.
func (e *env) connectionOf(cmd *cobra.Command) *connectionFlags {
	f := &connectionFlags{bootstrap: defaultBootstrap}
	if flag := cmd.Flags().Lookup("command-config"); flag != nil {
		f = flag.Value.(commandConfigFlag).connectionFlags
	}
	f.invalid = f.resolve(e, cmd.Flags().Changed)
	return f
}

func (e *env) fromBroker(list func(context.Context, *kadm.Client) ([]string, error)) nameSource {
	return func(ctx context.Context, cmd *cobra.Command) (names []string, err error) {
		err = e.connectionOf(cmd).withClient(ctx, "korvet-completion", completionTimeout,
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

func (e *env) subjectNames(ctx context.Context, cmd *cobra.Command) ([]string, error) {
	var flag registryFlag
	flag.address, _ = cmd.Flags().GetString("schema-registry") // empty if there is no such flag
	registry, err := flag.open(ctx, e, e.connectionOf(cmd))
	if err != nil {
		return nil, err
	}
	return registry.Subjects(ctx)
}

func (e *env) profileNames(_ context.Context, cmd *cobra.Command) ([]string, error) {
	names, err := e.profiles().Names()
	if cmd.Name() == "use" {
		names = append(names, profiles.None)
	}
	return names, err
}
