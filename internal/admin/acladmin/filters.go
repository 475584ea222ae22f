package acladmin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/acl"
)

// intendedFilters is like acladmin.Intended for a filter. It returns nil if the filter needs no correction.
func intendedFilters(typed acl.Filter) (list []acl.Filter) {
	text := func(field *string) string {
		if field == nil {
			return ""
		}
		return *field
	}
	replace := func(field *string, value string) *string {
		if field == nil {
			return nil
		}
		return &value
	}
	literal := acl.Binding{Principal: text(typed.Principal), Host: text(typed.Host)}
	literal.Resource, literal.Name = typed.ResourceType, text(typed.ResourceName)
	intended, _ := Intended(literal) // lists that are too long to add are taken literally
	for _, b := range intended {
		if b == literal {
			continue
		}
		f := typed
		f.ResourceName = replace(f.ResourceName, b.Name)
		f.Principal = replace(f.Principal, b.Principal)
		f.Host = replace(f.Host, b.Host)
		list = append(list, f)
	}
	return list
}

// ListTyped lists the ACLs of the filters, both as they were typed and as they were meant.
func ListTyped(ctx context.Context, broker kmsg.Requestor, typed []acl.Filter) ([]acl.Binding, error) {
	filters := slices.Clone(typed)
	for _, f := range typed {
		filters = append(filters, intendedFilters(f)...)
	}
	return List(ctx, broker, filters)
}

// DeleteTyped corrects a filter only if it matches nothing as it was typed. Removing a useless DENY for "User: a" thus
// keeps the one for "User:a" that has replaced it.
func DeleteTyped(ctx context.Context, broker kmsg.Requestor, typed []acl.Filter) ([]acl.Binding, error) {
	var filters []acl.Filter
	for _, f := range typed {
		intended := intendedFilters(f)
		if intended != nil {
			literal, err := List(ctx, broker, []acl.Filter{f})
			if err != nil {
				return nil, err
			} else if len(literal) == 0 {
				filters = append(filters, intended...)
				continue
			}
		}
		filters = append(filters, f)
	}
	return Delete(ctx, broker, filters)
}
