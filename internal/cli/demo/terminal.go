package demo

import (
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/cli/escape"
)

// Terminal draws frames on the alternate screen. Each frame overwrites the previous one in a single write, which avoids
// flicker.
type Terminal struct {
	file *os.File
}

// OpenTerminal switches f to the alternate screen. It returns nil if f is not a terminal or cannot move its cursor.
func OpenTerminal(f *os.File, term string) *Terminal {
	t := &Terminal{file: f}
	if width, _ := t.Size(); width == 0 || term == "" || term == "dumb" {
		return nil
	}
	_, _ = f.WriteString("\x1b[?1049h\x1b[?25l") // also hides the cursor; a lost terminal ends the process
	return t
}

// Size returns the number of columns and rows, or 0 if the file is not a terminal.
func (t *Terminal) Size() (width, height int) {
	size, err := unix.IoctlGetWinsize(int(t.file.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return 0, 0
	}
	return int(size.Col), int(size.Row)
}

// Show draws a frame.
func (t *Terminal) Show(lines []string) {
	width, height := t.Size()
	_, _ = t.file.WriteString(frame(lines, width, height))
}

// Close restores the main screen and the cursor.
func (t *Terminal) Close() { _, _ = t.file.WriteString("\x1b[?25h\x1b[?1049l") }

// frame returns the output that draws lines over the previous frame, clipped to the screen.
func frame(lines []string, width, height int) string {
	var out strings.Builder
	out.WriteString("\x1b[H")
	free := max(height, 1)
	for i, line := range lines {
		if free == 0 {
			break
		}
		rows := 1
		if isLink(line) && width > 0 {
			rows = min((len(line)+width-1)/width, free)
		}
		free -= rows

		if i > 0 {
			out.WriteString("\r\n")
		}
		out.WriteString(cut(escape.Line(line), rows*width))
		out.WriteString("\x1b[K")
	}
	out.WriteString("\x1b[J")
	return out.String()
}

// isLink reports whether a line is an address. The terminal must wrap it by itself, or it could not be clicked.
func isLink(line string) bool { return strings.HasPrefix(line, "  http://") }

// cut shortens a line of single-width characters to width.
func cut(line string, width int) string {
	runes := []rune(line)
	if len(runes) <= width || width <= 0 {
		return line
	}
	return string(runes[:width-1]) + "…"
}
