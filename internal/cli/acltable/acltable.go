// Package acltable prints ACLs as a table, and gives them their form in JSON.
package acltable

import (
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// Row is an ACL in a command's JSON output.
type Row struct {
	ResourceType string `json:"resource_type"`
	PatternType  string `json:"pattern_type"`
	Name         string `json:"name"`
	Principal    string `json:"principal"`
	Host         string `json:"host"`
	Operation    string `json:"operation"`
	Permission   string `json:"permission"`
}

// Rows returns a list that is never nil.
func Rows(bindings []acl.Binding) []Row {
	rows := make([]Row, len(bindings))
	for i, b := range bindings {
		rows[i] = Row{b.Resource.String(), b.Type.String(), b.Name, b.Principal, b.Host,
			acl.OperationName(b.Operation), b.Permission.String()}
	}
	return rows
}

// Print writes a table with a heading.
func Print(out io.Writer, bindings []acl.Binding) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "RESOURCE\tPATTERN\tNAME\tPRINCIPAL\tHOST\tOPERATION\tPERMISSION")
	for _, r := range Rows(bindings) {
		fmt.Fprintln(w, escape.Row([]string{r.ResourceType, r.PatternType, r.Name, r.Principal, r.Host, r.Operation,
			r.Permission}))
	}
	return w.Flush()
}
