package userscmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/useradmin"
	"github.com/korvet-io/korvet/internal/cli/acltable"
	"github.com/korvet-io/korvet/internal/cli/clientconfig"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/setup"
)

type appFlags struct {
	broker  connection.Flags
	app     useradmin.Application
	acls    choiceFlag
	choice  useradmin.Choice // of acls
	dir     string
	json    bool
	timeout time.Duration
}

func newCreateApp(e *process.Env) *cobra.Command {
	var f appFlags
	cmd := &cobra.Command{
		Use:   "create-app NAME",
		Short: "Create an application's user with its ACLs, and print its settings",
		Long: `Create a user with a random password and the ACLs for its topics, and print its settings for Java, librdkafka and
psql. The password is shown only once. Reading a topic includes its table and its schemas.

The user also gets the consumer groups and transactional ids NAME and NAME-*, unless you name others. It cannot create
topics. A name that ends in * stands for all that begin so. 'korvet acls' changes the rights later.`,
		Example: `  korvet users create-app shop --write orders --read 'stock-*'
  korvet users create-app grafana --read '*' --dir grafana`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usage.Errorf("name one application, and put a name that has * in quotes")
			}
			return f.run(cmd.Context(), e, args[0])
		},
	}
	flags := cmd.Flags()
	f.broker.Define(flags)
	flags.StringArrayVar(&f.app.Write, "write", nil, "`topics` that it may write to")
	flags.StringArrayVar(&f.app.Read, "read", nil, "`topics` that it may read and query")
	flags.StringArrayVar(&f.app.Groups, "group", nil, "consumer group `name` that it may use; repeatable")
	flags.StringArrayVar(&f.app.TransactionalIDs, "transactional-id", nil, "transactional `id` that it may use; repeatable")
	f.acls.define(flags)
	flags.StringVar(&f.dir, "dir", "", "write the settings to private files in this `directory`, instead of printing them")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 30*time.Second, "time limit of the command")
	return cmd
}

func (f *appFlags) run(ctx context.Context, e *process.Env, typedName string) error {
	var nameWarnings []string
	f.app.Name, nameWarnings = useradmin.ParseName(typedName)
	f.app.Write = units.SplitEach(f.app.Write, units.SplitList)
	f.app.Read = units.SplitEach(f.app.Read, units.SplitList)
	bindings, warnings, err := f.app.ACLs()
	if err != nil {
		return usage.Error(err)
	}
	f.choice, err = f.acls.parse()
	if err != nil {
		return err
	}
	for _, warning := range slices.Concat(nameWarnings, warnings) {
		e.Warn(warning)
	}

	return f.broker.WithClient(ctx, "korvet-users", f.timeout, func(ctx context.Context, client *kgo.Client) error {
		settings, err := f.settings(ctx, e, client)
		if err != nil {
			return err
		}
		granted, err := f.create(ctx, e, client, settings, bindings)
		if err != nil {
			return fmt.Errorf("create-app %s: %w", f.app.Name, err)
		}
		f.warnOfMissingTopics(ctx, e, client)
		return f.print(e, settings, granted)
	})
}

// warnOfMissingTopics says nothing if the topics cannot be listed.
func (f *appFlags) warnOfMissingTopics(ctx context.Context, e *process.Env, client *kgo.Client) {
	existing, err := kadm.NewClient(client).ListTopics(ctx)
	for _, topic := range f.app.Topics() {
		if err == nil && !strings.HasSuffix(topic, acl.Wildcard) && !existing.Has(topic) {
			e.Warn(fmt.Sprintf("the topic %s does not exist, and the application cannot create it", topic))
		}
	}
}

// settings asks the cluster for its own addresses, since the administrator may reach it as localhost.
func (f *appFlags) settings(ctx context.Context, e *process.Env, client *kgo.Client) (clientconfig.Application, error) {
	a := clientconfig.Application{
		User: f.app.Name, Password: setup.NewSecret(), TLS: f.broker.Protocol.TLS,
		Mechanism: f.broker.Properties.PasswordMechanism(),
	}
	if a.TLS {
		var complete bool
		a.Authority, complete = f.broker.Properties.AuthorityFile()
		if !complete {
			e.Warn("your trusted authority is not in a PEM file: add it to the settings yourself")
		}
	}

	brokers, err := kadm.NewClient(client).ListBrokers(ctx)
	if err != nil {
		return a, fmt.Errorf("list the brokers: %w", err)
	}
	var hosts []string
	for _, b := range brokers {
		hosts = append(hosts, b.Host)
		a.Brokers = append(a.Brokers, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
	}

	self, _, err := kafkaadmin.Identify(ctx, client)
	if p := self.Postgres; p != nil {
		a.Postgres = &clientconfig.Postgres{Hosts: slices.Compact(hosts), Port: p.Port, Database: p.Database, TLS: p.TLS}
		if p.Host != "" {
			a.Postgres.Hosts = []string{p.Host}
		}
	}
	return a, err
}

// create writes the files before the user exists, so that a taken folder cannot leave a user whose password nobody has.
func (f *appFlags) create(
	ctx context.Context, e *process.Env, client *kgo.Client, settings clientconfig.Application, bindings []acl.Binding,
) ([]acl.Binding, error) {
	var files []setup.File
	if f.dir != "" {
		files = appFiles(settings)
	}
	written, err := setup.Target{Dir: f.dir}.Write(files)
	if err != nil {
		return nil, err
	}

	broker := useradmin.Broker{Client: client}
	granted, err := useradmin.CreateApplication(ctx, broker, settings.User, settings.Password, bindings, f.choice, e.Warn)
	if err != nil {
		return nil, errors.Join(withChoiceAdvice(err), written.Undo())
	}
	return granted, nil
}

func appFiles(a clientconfig.Application) []setup.File {
	files := []setup.File{
		{Path: "java.properties", Content: []byte(a.Java()), Readers: setup.Administrator},
		{Path: "librdkafka.properties", Content: []byte(a.Librdkafka()), Readers: setup.Administrator},
	}
	if a.Postgres != nil {
		files = append(files, setup.File{Path: "psql.sh", Content: []byte(a.Psql()), Readers: setup.Administrator})
	}
	return files
}

func (f *appFlags) print(e *process.Env, a clientconfig.Application, granted []acl.Binding) error {
	if f.json {
		result := map[string]any{"name": a.User, "acls": acltable.Rows(granted)}
		if f.dir == "" {
			result["password"] = a.Password
			result["settings"] = map[string]string{"java": a.Java(), "librdkafka": a.Librdkafka(), "psql": a.Psql()}
		}
		return output.JSON(e.Out, result)
	}

	fmt.Fprintf(e.Out, "Created user %s, with these ACLs:\n", a.User)
	if err := acltable.Print(e.Out, granted); err != nil {
		return err
	}
	for _, file := range appFiles(a) {
		if f.dir == "" {
			fmt.Fprintf(e.Out, "\n# %s\n%s", file.Path, file.Content)
		} else {
			fmt.Fprintf(e.Out, "Wrote %s.\n", setup.Target{Dir: f.dir}.Path(file.Path))
		}
	}
	if a.Authority != "" {
		fmt.Fprintf(e.Out, "\nOn another machine, the application needs a copy of %s.\n", a.Authority)
	}
	return nil
}
