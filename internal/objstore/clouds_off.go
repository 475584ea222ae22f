//go:build noclouds

package objstore

import "gocloud.dev/blob"

// This build has no Google or Azure client. clouds.go documents these functions.

func cloudStatus(error) int             { return 0 }
func retryAllRequests(*blob.Bucket)     {}
func isDirectory(*blob.ListObject) bool { return false }
func isDirectoryNotEmpty(error) bool    { return false }

func accessTier(*blob.ListObject) string { return "" }

func isBlobArchived(error) bool { return false }
