package cmdline

import "strings"

// FilterOn is the value of a filter flag that is given without one.
const FilterOn = "true"

// Filter is a flag that shows a column. With values, it also limits the list to the groups that have one of them.
type Filter struct {
	On     bool
	Values []string
}

// String implements pflag.Value.
func (f *Filter) String() string { return strings.Join(f.Values, ",") }

// Set accepts comma-separated values, or FilterOn.
func (f *Filter) Set(text string) error {
	f.On = true
	if text != FilterOn {
		f.Values = append(f.Values, strings.Split(text, ",")...)
	}
	return nil
}

// Type returns "bool", so that the help shows the value as optional.
func (f *Filter) Type() string { return "bool" }
