package initcmd

import (
	"cmp"
	"fmt"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/profiles"
	"github.com/korvet-io/korvet/internal/setup"
	"github.com/korvet-io/korvet/internal/util/shellword"
)

func (i *installation) say(format string, args ...any) { fmt.Fprintf(i.env.Out, format+"\n", args...) }

func (i *installation) printSummary(o setup.Options, profile *adminProfile) {
	i.printFiles()
	i.printRetention(o)
	if o.Kind.Secured() {
		i.printAccess(profile)
	}

	if o.Kind == setup.Cluster {
		i.say("\nCopy each machine's folder to it, and run there, with sudo if the package is installed:")
		i.say("  korvet init --from %s   # the folder's name", shellword.Quote(o.Hosts[0]))
		i.say("It prints the command that starts the machine. The cluster begins when all run. Then, from here:")
	} else {
		i.say("\nStart the broker:\n  %s", i.startCommand())
		i.say("Its console is at %s. Then:", i.consoleURL())
	}

	connect := i.connectionFlags(profile)
	if !o.Kind.Secured() {
		i.say("  echo '{\"city\":\"Rome\"}' | korvet produce trips%s\n  korvet sql 'SELECT city FROM trips'%[1]s", connect)
		return
	}
	i.say("  korvet topics create orders%s", connect)
	i.say("  korvet users create-app shop --write orders --read orders%s", connect)
	i.say("  korvet doctor --production%s", connect)
}

func (i *installation) printMachine() {
	i.printFiles()
	i.say("%s is no longer needed, and has secrets: delete it.", i.from)
	i.say("\nStart this machine:\n  %s", i.startCommand())
}

// printFiles names the files and folders at the top of the target.
func (i *installation) printFiles() {
	var names []string
	for _, f := range i.plan.Files {
		name, _, inFolder := strings.Cut(f.Path, "/")
		if inFolder {
			name += "/"
		}
		names = append(names, name)
	}
	slices.Sort(names)

	where := ""
	if i.target.Dir != "." {
		where = " in " + i.target.Dir
	}
	i.say("Wrote %s%s.", strings.Join(slices.Compact(names), ", "), where)
	if aside := i.written.SetAside; aside != "" {
		i.say("The package's unused settings are now %s.", aside)
	}
}

func (i *installation) printRetention(o setup.Options) {
	switch {
	case !o.HasTables():
		i.say("\nRecords are kept %s. Without a store there are no tables, and all records must fit in Redis.", o.Records)
	case o.KeepsRowsLonger():
		i.say("\nRecords are kept %s, and their rows in the tables %s.", o.Records, o.Rows)
	case o.Records == setup.Forever:
		i.say("\nRecords and their rows in the tables are kept forever.")
	default:
		i.say("\nRecords are kept %s, and then their rows leave the tables too.", o.Records)
		i.say("To keep rows longer, set table-retention-time in %s before you create topics.", setup.SettingsFile)
	}
}

func (i *installation) printAccess(profile *adminProfile) {
	saved := ""
	if profile.name != "" {
		saved = " and in your profile " + profile.name
	}
	i.say("\nThe password of the user %s is in %s%s.", setup.AdminUser, i.target.Path(setup.PasswordFile), saved)

	if i.plan.TrustFile != "" {
		i.say("Clients must trust %s.", i.target.Path(i.plan.TrustFile))
	}
	if !i.plan.Expires.IsZero() {
		i.say("Run 'korvet certificates renew' before %s. 'korvet doctor' and an alert remind you.",
			i.plan.Expires.Format(time.DateOnly))
	}
	i.say("Keep a copy of the folders %s and %s on another machine, out of others' reach.",
		i.target.Path(setup.AdminFolder), i.target.Path(path.Join(i.plan.Folders[0], setup.SecretsFolder)))
}

func (i *installation) startCommand() string {
	switch {
	case i.target.Service != nil:
		return "sudo systemctl enable --now korvet"
	case i.target.Dir == ".":
		return "korvet server"
	}
	return "korvet server --config " + shellword.Quote(i.target.Path(setup.SettingsFile))
}

func (i *installation) consoleURL() string {
	c := i.settings
	scheme := "http://"
	if c.HTTP.TLS.Enabled {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(c.Broker.AdvertisedHost, strconv.Itoa(cmp.Or(c.HTTP.AdvertisedPort, c.HTTP.Port)))
}

// connection.Flags returns what a command needs to reach the new installation, and not the one of the current profile.
func (i *installation) connectionFlags(profile *adminProfile) string {
	broker := &i.settings.Broker
	switch {
	case profile.name != "" && profile.current == profile.name:
		return ""
	case profile.name != "":
		return " --profile " + profile.name
	case i.kind.Secured():
		trust := " --tls"
		if i.plan.TrustFile != "" {
			trust = " --tls-ca-file " + shellword.Quote(i.target.Path(i.plan.TrustFile))
		}
		return fmt.Sprintf(" -b %s%s --sasl-username %s --sasl-password-file %s",
			shellword.Quote(profile.bootstrap()), trust, setup.AdminUser, shellword.Quote(i.target.Path(setup.PasswordFile)))
	}

	address := net.JoinHostPort(broker.AdvertisedHost, strconv.Itoa(broker.Port))
	if address == connection.DefaultBootstrap && profile.current == profiles.None {
		return ""
	}
	return " -b " + shellword.Quote(address)
}
