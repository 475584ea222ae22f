//go:build !linux

package redisproc

const canWriteBack = false

func startWriteback(string, int64, int64) {}
