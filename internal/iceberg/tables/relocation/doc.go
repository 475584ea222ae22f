// Package relocation translates a table for another location, when a tier is moved or a backup is restored. Package
// rewritepaths translates Iceberg's files, and this one adds korvet's hidden files and table properties.
package relocation
