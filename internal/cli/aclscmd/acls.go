// Package aclscmd implements korvet acls, which adds, removes and lists access control rules.
package aclscmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/acladmin"
	"github.com/korvet-io/korvet/internal/admin/useradmin"
	"github.com/korvet-io/korvet/internal/cli/acltable"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// aclsFlags are the flags of korvet acls, named as kafka-acls has them.
type aclsFlags struct {
	broker connection.Flags
	aclSelection
	add, remove, list, force, json bool
	timeout                        time.Duration
}

// aclJob is a validated command. It returns the ACLs that it listed or changed.
type aclJob func(context.Context, kmsg.Requestor) ([]acl.Binding, error)

// New returns korvet acls.
func New(e *process.Env) *cobra.Command {
	var f aclsFlags
	cmd := &cobra.Command{
		Use:     "acls add|remove|list",
		Aliases: []string{"acl"},
		Short:   "Add, remove and list access control rules",
		Example: `  korvet acls add --allow-principal User:shop --producer --topic orders
  korvet acls add --allow-principal User:billing --consumer --topic orders --group billing
  korvet acls list --user shop
  korvet acls remove --allow-principal User:shop --operation write --topic orders`,
		Args: func(_ *cobra.Command, args []string) error { return f.parseAction(args) },
		RunE: func(cmd *cobra.Command, _ []string) error {
			job, err := f.job(e.Warn)
			if err != nil {
				return usage.Error(err)
			}
			if f.remove {
				f.broker.Announce(e)
			}
			return f.broker.WithClient(cmd.Context(), "korvet-acls", f.timeout,
				func(ctx context.Context, client *kgo.Client) error {
					return f.run(ctx, client, job, e)
				})
		},
	}
	flags := cmd.Flags()
	f.broker.Define(flags)
	f.aclSelection.define(flags)
	flags.BoolVar(&f.add, "add", false, "the same as add")
	flags.BoolVar(&f.remove, "remove", false, "the same as remove")
	flags.BoolVar(&f.list, "list", false, "the same as list")
	flags.BoolVar(&f.force, "force", false, "without a principal, remove all ACLs of the resources")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 30*time.Second, "time limit of the command")
	return cmd
}

// parseAction accepts the action as an argument or as a flag.
func (f *aclsFlags) parseAction(args []string) error {
	actions := map[string]*bool{"add": &f.add, "remove": &f.remove, "list": &f.list}
	given := 0
	for _, arg := range args {
		if actions[arg] == nil {
			return usage.Errorf("unknown action %q: use add, remove or list", arg)
		}
		*actions[arg] = true
	}
	for _, set := range actions {
		if *set {
			given++
		}
	}
	if given != 1 {
		return usage.Errorf("acls needs one of add, remove and list")
	}
	return nil
}

func (f *aclsFlags) job(warn func(string)) (aclJob, error) {
	patterns, err := f.patterns()
	switch {
	case err != nil:
		return nil, err
	case f.list && f.namesRules():
		return nil, errors.New("list selects by resource, --principal and --user only")
	case f.user != "" && (!f.list || len(f.principals) > 0):
		return nil, errors.New("--user is for list, and excludes --principal")
	case f.user != "":
		return filterJob(f.listForUser, f.resourceFilters(patterns)), nil
	case f.list:
		return filterJob(acladmin.ListTyped, f.resourceFilters(patterns)), nil
	case len(f.principals) > 0:
		return nil, errors.New("--principal is for list: use --allow-principal or --deny-principal")
	case len(patterns) == 0:
		return nil, errors.New("name a resource with --topic, --group, --cluster or --transactional-id")
	case f.remove && !f.namesRules() && !f.force:
		return nil, errors.New("name a principal, or remove all ACLs of the resources with --force")
	case f.remove && !f.namesRules():
		return filterJob(acladmin.DeleteTyped, f.resourceFilters(patterns)), nil
	}
	bindings, err := f.bindings(patterns)
	if err != nil {
		return nil, err
	}
	if f.remove {
		return filterJob(acladmin.DeleteTyped, exactFilters(bindings)), nil
	}
	intended, warnings, err := acladmin.Parse(bindings)
	if err != nil {
		return nil, err
	}
	for _, warning := range warnings {
		warn(warning)
	}
	return func(ctx context.Context, broker kmsg.Requestor) ([]acl.Binding, error) {
		return acladmin.Create(ctx, broker, intended)
	}, nil
}

func (f *aclsFlags) listForUser(ctx context.Context, broker kmsg.Requestor, filters []acl.Filter) ([]acl.Binding, error) {
	principal, err := useradmin.PrincipalOf(ctx, useradmin.Broker{Client: broker}, useradmin.NameOf(f.user))
	if err != nil {
		return nil, err
	}
	all, err := acladmin.ListTyped(ctx, broker, filters)
	return slices.DeleteFunc(all, func(b acl.Binding) bool { return !b.AppliesTo(principal) }), err
}

func filterJob(
	do func(context.Context, kmsg.Requestor, []acl.Filter) ([]acl.Binding, error), filters []acl.Filter,
) aclJob {
	return func(ctx context.Context, broker kmsg.Requestor) ([]acl.Binding, error) {
		return do(ctx, broker, filters)
	}
}

func (f *aclsFlags) run(ctx context.Context, client *kgo.Client, job aclJob, e *process.Env) error {
	bindings, err := job(ctx, client)
	if err != nil && len(bindings) == 0 {
		return err
	}
	if f.list {
		warnAboutStored(e, bindings)
	}
	return errors.Join(f.print(e.Out, bindings), err)
}

// warnAboutStored reports the ACLs that probably match nothing, with each reason once.
func warnAboutStored(e *process.Env, bindings []acl.Binding) {
	reported := map[string]bool{}
	for _, b := range bindings {
		warning := acladmin.Warning(b)
		if warning != "" && !reported[warning] {
			reported[warning] = true
			e.Warn(warning)
		}
	}
}

func (f *aclsFlags) print(out io.Writer, bindings []acl.Binding) error {
	switch {
	case f.json:
		return output.JSON(out, acltable.Rows(bindings))
	case len(bindings) == 0:
		_, err := fmt.Fprintln(out, "No ACLs match.")
		return err
	case f.add:
		fmt.Fprintln(out, "Added:")
	case f.remove:
		fmt.Fprintln(out, "Removed:")
	}
	return acltable.Print(out, bindings)
}
