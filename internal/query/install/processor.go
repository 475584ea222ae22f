package install

import (
	"errors"
	"runtime"

	"golang.org/x/sys/cpu"
)

// ErrOldProcessor is the error of Find and Install on a machine where DuckDB's shell would die of an illegal instruction.
var ErrOldProcessor = errors.New("DuckDB " + Version + " needs AVX2 (x86-64-v3): use a newer processor, " +
	"or a virtual CPU type that has it")

// checkProcessor tests for the main features of x86-64-v3, for which the makers compile the shell for Linux.
func checkProcessor() error {
	hasFeatures := cpu.X86.HasAVX2 && cpu.X86.HasBMI2 && cpu.X86.HasFMA
	if runtime.GOOS == "linux" && runtime.GOARCH == "amd64" && !hasFeatures {
		return ErrOldProcessor
	}
	return nil
}
