// Package stores tests korvet on real object stores, and follows the guides that set one up. The stores and all their
// clients run on machines that are network namespaces without a way out, except for HDFS and the Hive metastore, which
// run on loopback.
package stores
