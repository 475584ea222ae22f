package cli

import "github.com/spf13/cobra"

func newWorker(e *env) *cobra.Command {
	return newProcess(e, "worker", "Run the storage worker without a broker",
		`Run only the storage worker, which applies retention, compacts topics and copies records to their tables. Every broker
also runs one unless korvet.storage.worker.enabled=false, and all workers share the topics. This is the same as
korvet server with korvet.broker.enabled=false.`, "--korvet.broker.enabled=false")
}
