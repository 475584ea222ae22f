package servercmd

import (
	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/process"
)

// NewWorker returns korvet worker.
func NewWorker(e *process.Env) *cobra.Command {
	cmd := newProcess(e, "worker", "Run the storage worker without a broker",
		`Run only the storage worker, which applies retention, compacts topics and copies records to their tables. Every broker
also runs one unless korvet.storage.worker.enabled=false, and all workers share the topics. This is the same as
korvet server with korvet.broker.enabled=false.`, "--korvet.broker.enabled=false")
	cmd.Example = "  korvet worker --config korvet.yml --korvet.http.port=8081"
	return cmd
}
