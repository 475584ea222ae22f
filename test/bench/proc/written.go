package proc

import (
	"fmt"
	"os"
	"strings"
)

// Written returns the bytes that a process and its ended children have written to disk or to its page cache.
func Written(pid int) (bytes int64, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	if err != nil {
		return 0, fmt.Errorf("read bytes written: %w", err)
	}

	_, value, _ := strings.Cut(string(text), "\nwrite_bytes:")
	if _, err := fmt.Sscan(value, &bytes); err != nil {
		return 0, fmt.Errorf("read bytes written: %w", err)
	}
	return bytes, nil
}

// WrittenWithChildren is Written, and also counts the children that still run.
func WrittenWithChildren(pid int) (int64, error) {
	for {
		running, err := children(pid)
		if err != nil {
			return 0, err
		}
		total, err := Written(pid)
		if err != nil {
			return 0, err
		}

		// A child that has ended meanwhile may be missing from the total.
		complete := true
		for child := range running {
			bytes, err := Written(child)
			complete = complete && err == nil
			total += bytes
		}
		if complete {
			return total, nil
		}
	}
}
