package api

import "io"

// clientHandler tells a client which API versions it may use, and that it need not send telemetry.
type clientHandler struct {
	cluster Cluster
	random  io.Reader

	failures *failureReporter

	routes routes // set by New, because the table refers to this handler
}

func newClientHandler(d *Deps, shared *collaborators) *clientHandler {
	return &clientHandler{
		cluster: d.Cluster,
		random:  d.Random,

		failures: shared.failures,
	}
}
