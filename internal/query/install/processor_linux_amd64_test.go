package install

import (
	"errors"
	"testing"

	"golang.org/x/sys/cpu"
)

func TestAProcessorWithoutAVX2IsNamedAsTheCause(t *testing.T) {
	had := cpu.X86.HasAVX2
	cpu.X86.HasAVX2 = false
	t.Cleanup(func() { cpu.X86.HasAVX2 = had })

	dir := t.TempDir()
	if _, err := Find(dir); !errors.Is(err, ErrOldProcessor) {
		t.Errorf("Find gives %v", err)
	}
	if _, _, err := Install(t.Context(), Options{Dir: dir}); !errors.Is(err, ErrOldProcessor) {
		t.Errorf("Install gives %v", err)
	}
}
