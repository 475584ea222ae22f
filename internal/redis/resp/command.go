package resp

import "bytes"

// CommandKey returns the first key of the first command in an encoded request, and that command's size in bytes. It
// knows the commands that korvet sends, in upper case. The key is empty if there is none, and the size 0 if the request
// is malformed.
func CommandKey(request []byte) (key string, size int) {
	args, rest := header(request, '*')
	keyAt := 1
	for i := range args {
		var n int
		n, rest = header(rest, '$')
		if n < 0 || n+2 > len(rest) {
			return "", 0
		}
		switch i {
		case 0:
			keyAt = keyPosition(string(rest[:n]))
		case keyAt:
			key = string(rest[:n])
		}
		rest = rest[n+2:]
	}
	return key, len(request) - len(rest)
}

func keyPosition(command string) int {
	switch command {
	case "INFO", "CLIENT":
		return -1
	case "XINFO", "XGROUP", "MEMORY":
		return 2
	case "EVAL", "EVALSHA":
		return 3
	}
	return 1
}

// header reads the length line of an array or bulk string, or returns -1 and b.
func header(b []byte, kind byte) (int, []byte) {
	line, rest, found := bytes.Cut(b, []byte("\r\n"))
	if found && len(line) > 0 && line[0] == kind {
		if n, ok := ParseInt(line[1:]); ok && n >= 0 {
			return int(n), rest
		}
	}
	return -1, b
}
