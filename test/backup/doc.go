// Package backup tests korvet backup end to end: the real binary copies installations under traffic, and restores them.
package backup
