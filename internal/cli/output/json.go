package output

import (
	"encoding/json"
	"io"
)

// JSON prints a command's one JSON document. A command that can affect several items prints a list, even for one
// or none, and any other command prints an object. Lists are never null. Errors and progress go to standard error.
func JSON(out io.Writer, v any) error {
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "  ")
	return encoder.Encode(v)
}
