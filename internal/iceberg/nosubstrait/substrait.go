// Package substrait replaces the module of Substrait's function definitions with one that defines none. go.work
// selects it for every build in a checkout.
//
// iceberg-go parses all definitions whenever a program starts, which takes most of the time of a short command. It needs
// them only to filter rows in its own scans, overwrites and deletes. korvet uses none of these, and a row filter would
// fail with an unknown function. Remove this module when iceberg-go parses the definitions on first use.
package substrait

import "embed"

//go:embed extensions
var extensions embed.FS

// GetSubstraitExtensionsFS returns the folder of definitions that substrait-go loads.
func GetSubstraitExtensionsFS() embed.FS { return extensions }
