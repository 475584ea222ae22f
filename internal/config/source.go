package config

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/secretfile"
)

// Sources are the inputs that settings are read from, in rising precedence.
type Sources struct {
	// File is the path of a YAML file. If it is empty, DefaultFile is read if it exists.
	File string
	// NoFile disables reading a file.
	NoFile bool
	// Env is the environment as os.Environ returns it.
	Env []string
	// Flags are --korvet.x.y=z flags as SplitFlags returns them.
	Flags []string
	// Ephemeral is the temporary directory of a server for tests, which may use no other Redis or store.
	Ephemeral string
	// MemoryLimit is the memory that the process may use, in bytes, or 0 if that is unknown.
	MemoryLimit int64
	// Warn receives warnings, such as about a file that is not read. It may be nil.
	Warn func(message string)
}

// DefaultFile is read from the working directory when no file is named.
const DefaultFile = "korvet.yml"

// BootstrapVariable holds the brokers' address for client commands. It is not a setting.
const BootstrapVariable = "KORVET_BOOTSTRAP_SERVER"

// RegistryVariable holds the schema registry's address for client commands. It is not a setting.
const RegistryVariable = "KORVET_SCHEMA_REGISTRY"

// ProfileVariable names the profile of client commands. It is not a setting.
const ProfileVariable = "KORVET_PROFILE"

// entry is one assignment of a setting in one source.
type entry struct {
	name   string // the setting's own name
	shown  string // as the user wrote it
	text   string
	origin string
	file   string // the file that text was read from, if it is a secret
	env    bool   // shown is an environment variable, which has no dots or dashes
	source string // the settings file, if the entry is from there
}

// read returns the entries of all sources in rising precedence, and the problems in the file's syntax.
func (s Sources) read() ([]entry, Problems, error) {
	path, optional := s.File, false
	if path == "" {
		path, optional = DefaultFile, true
	}
	var entries []entry
	var problems Problems
	var data []byte
	var err error
	if !s.NoFile {
		data, err = secretfile.Read(path)
	}
	switch {
	case err == nil:
		entries, problems = parseFile(path, data)
	case optional && os.IsNotExist(err):
	case optional && workDirIsClosed():
		s.warnf("%s is not read, because this user may not enter the working directory", DefaultFile)
	default:
		return nil, nil, fmt.Errorf("read settings: %w", err)
	}
	return slices.Concat(entries, parseEnv(s.Env), parseFlags(s.Flags)), problems, nil
}

// workDirIsClosed reports whether this user may not enter the working directory, as after sudo -u in root's home.
func workDirIsClosed() bool {
	_, err := os.Stat(".")
	return os.IsPermission(err)
}

// consoleHostsSetting is a second name of AllowedHostsSetting. It is in the files that korvet init 0.8.0 wrote.
const consoleHostsSetting = "korvet.console.allowed-hosts"

// ownName returns the name that a setting has in the table.
func ownName(name string) string {
	if name == consoleHostsSetting {
		return AllowedHostsSetting
	}
	return name
}

// envName returns the environment variable of a setting, or the prefix of a group.
func envName(setting string) string {
	return strings.ToUpper(strings.NewReplacer(".", "_", "-", "_", "[", "_", "]", "").Replace(setting))
}

var (
	// Kubernetes gives pods variables for each service of the namespace, so a service "korvet" or "korvet-redis" makes
	// KORVET_PORT=tcp://10.0.0.1:9092, KORVET_SERVICE_HOST and the like. They are not settings.
	serviceLink = regexp.MustCompile(`^KORVET_(?:.*_)?` +
		`(?:SERVICE_HOST|SERVICE_PORT(?:_.*)?|PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:PROTO|PORT|ADDR))?)$`)
	serviceValue = regexp.MustCompile(`^(?:tcp|udp|sctp)://`)
	topicEnv     = regexp.MustCompile(`^KORVET_TOPICS_(\d+)_(.+)$`)
)

// parseEnv returns the KORVET_* variables, in order of their names. KORVET_TEST_* belong to korvet's own tests.
func parseEnv(env []string) []entry {
	names := map[string]string{envName(consoleHostsSetting): AllowedHostsSetting}
	for _, row := range settings() {
		names[row.envName()] = row.name
		if row.fromFile() {
			names[envName(row.name+fileSuffix)] = row.name + fileSuffix
		}
	}
	var entries []entry
	for _, variable := range slices.Sorted(slices.Values(env)) {
		name, text, _ := strings.Cut(variable, "=")
		forServer := strings.HasPrefix(name, "KORVET_") && !strings.HasPrefix(name, "KORVET_TEST_")
		forClient := name == BootstrapVariable || name == RegistryVariable || name == ProfileVariable
		servicePort := strings.HasSuffix(name, "_PORT") && serviceValue.MatchString(text)
		if !forServer || forClient || name == ContainerVariable || servicePort || serviceLink.MatchString(name) {
			continue
		}
		e := entry{
			name:  cmp.Or(names[name], listenerSettingOf(name), declaredSettingOf(name)),
			shown: name, text: text, origin: "environment", env: true,
		}
		if m := topicEnv.FindStringSubmatch(name); m != nil {
			e.name = fmt.Sprintf("korvet.topics[%s].%s", m[1], strings.ToLower(strings.ReplaceAll(m[2], "_", "-")))
		}
		entries = append(entries, e)
	}
	return entries
}

// SplitFlags separates the --korvet.* flags from a command line. A value follows = or is the next argument. Boolean
// settings need no value.
func SplitFlags(args []string) (flags, rest []string) {
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if arg == "--" {
			return flags, append(rest, args[i:]...)
		}
		if !strings.HasPrefix(arg, "--korvet.") {
			rest = append(rest, arg)
			continue
		}
		if !strings.Contains(arg, "=") {
			switch {
			case isBool(arg[2:]) && !startsWithBool(args[i+1:]):
				arg += "=true"
			case i+1 < len(args) && !strings.HasPrefix(args[i+1], "--"):
				i++
				arg += "=" + args[i]
			}
		}
		flags = append(flags, arg)
	}
	return flags, rest
}

func startsWithBool(args []string) bool {
	if len(args) == 0 {
		return false
	}
	_, err := parseBool(args[0])
	return err == nil
}

func isBool(name string) bool {
	row := rowOf(name)
	return row != nil && row.def != "" && (row.def == "true" || row.def == "false")
}

func parseFlags(flags []string) []entry {
	var entries []entry
	for _, flag := range flags {
		name, text, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		entries = append(entries, entry{name: ownName(name), shown: "--" + name, text: text, origin: originFlag})
	}
	return entries
}
