//go:build noclouds

package objstore

import "errors"

func openHDFS(string, HDFS) (Store, error) {
	return nil, errors.New("open store: hdfs:// is not in this binary, which was built with -tags noclouds")
}
