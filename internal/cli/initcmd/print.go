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
	"github.com/korvet-io/korvet/internal/cli/provision"
	"github.com/korvet-io/korvet/internal/setup"
	"github.com/korvet-io/korvet/internal/util/shellword"
)

// printer says what was installed, and what to do next.
type printer struct{ *provision.Installation }

func (p printer) say(format string, args ...any) { fmt.Fprintf(p.Env.Out, format+"\n", args...) }

func (p printer) printSummary(o setup.Options) {
	p.printFiles()
	p.printRetention(o)
	if o.Kind.Secured() {
		p.printAccess()
	}

	if o.Kind == setup.Cluster {
		p.say("\nCopy each machine's folder to it, and run there, with sudo if the package is installed:")
		p.say("  korvet init --from %s   # the folder's name", shellword.Quote(o.Hosts[0]))
		p.say("It prints the command that starts the machine. The cluster begins when all run. Then, from here:")
	} else {
		p.say("\nStart the broker:\n  %s", p.startCommand())
		p.say("Its console is at %s. Then:", p.consoleURL())
	}

	connect := p.connectionFlags()
	if !o.Kind.Secured() {
		p.say("  echo '{\"city\":\"Rome\"}' | korvet produce trips%s\n  korvet sql 'SELECT city FROM trips'%[1]s", connect)
		return
	}
	p.say("  korvet topics create orders%s", connect)
	p.say("  korvet users create-app shop --write orders --read orders%s", connect)
	p.say("  korvet doctor --production%s", connect)
}

func (p printer) printMachine() {
	p.printFiles()
	p.say("%s is no longer needed, and has secrets: delete it.", p.From)
	p.say("\nStart this machine:\n  %s", p.startCommand())
}

// printFiles names the files and folders at the top of the target.
func (p printer) printFiles() {
	var names []string
	for _, f := range p.Plan.Files {
		name, _, inFolder := strings.Cut(f.Path, "/")
		if inFolder {
			name += "/"
		}
		names = append(names, name)
	}
	slices.Sort(names)

	where := ""
	if p.Target.Dir != "." {
		where = " in " + p.Target.Dir
	}
	p.say("Wrote %s%s.", strings.Join(slices.Compact(names), ", "), where)
	if aside := p.Written.SetAside; aside != "" {
		p.say("The package's unused settings are now %s.", aside)
	}
}

func (p printer) printRetention(o setup.Options) {
	switch {
	case !o.HasTables():
		p.say("\nRecords are kept %s. Without a store there are no tables, and all records must fit in Redis.", o.Records)
	case o.KeepsRowsByDefault():
		p.say("\nRecords are kept %s, and their rows in the tables forever.", o.Records)
		p.say("A retention that you set on a topic applies to its table too.")
	case o.KeepsRowsLonger():
		p.say("\nRecords are kept %s, and their rows in the tables %s.", o.Records, o.Rows)
	case o.Records == setup.Forever:
		p.say("\nRecords and their rows in the tables are kept forever.")
	default:
		p.say("\nRecords are kept %s, and then their rows leave the tables too.", o.Records)
		p.say("To keep rows longer, set table-retention-time in %s before you create topics.", setup.SettingsFile)
	}
}

func (p printer) printAccess() {
	saved := ""
	if p.Profile.Name != "" {
		saved = " and in your profile " + p.Profile.Name
	}
	p.say("\nThe password of the user %s is in %s%s.", setup.AdminUser, p.Target.Path(setup.PasswordFile), saved)

	if p.Plan.TrustFile != "" {
		p.say("Clients must trust %s.", p.Target.Path(p.Plan.TrustFile))
	}
	if !p.Plan.Expires.IsZero() {
		p.say("Run 'korvet certificates renew' before %s. 'korvet doctor' and an alert remind you.",
			p.Plan.Expires.Format(time.DateOnly))
	}
	p.say("Keep a copy of the folders %s and %s on another machine, out of others' reach.",
		p.Target.Path(setup.AdminFolder), p.Target.Path(path.Join(p.Plan.Folders[0], setup.SecretsFolder)))
}

func (p printer) startCommand() string {
	switch {
	case p.Target.Service != nil:
		return "sudo systemctl enable --now korvet"
	case p.Target.Dir == ".":
		return "korvet server"
	}
	return "korvet server --config " + shellword.Quote(p.Target.Path(setup.SettingsFile))
}

func (p printer) consoleURL() string {
	c := p.Settings
	scheme := "http://"
	if c.HTTP.TLS.Enabled {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(c.Broker.AdvertisedHost, strconv.Itoa(cmp.Or(c.HTTP.AdvertisedPort, c.HTTP.Port)))
}

// connectionFlags returns what a command needs to reach the new installation, and not the one of the current profile.
func (p printer) connectionFlags() string {
	broker := &p.Settings.Broker
	switch {
	case p.Profile.Name != "" && p.Profile.Current == p.Profile.Name:
		return ""
	case p.Profile.Name != "":
		return " --profile " + p.Profile.Name
	case p.Kind.Secured():
		trust := " --tls"
		if p.Plan.TrustFile != "" {
			trust = " --tls-ca-file " + shellword.Quote(p.Target.Path(p.Plan.TrustFile))
		}
		return fmt.Sprintf(" -b %s%s --sasl-username %s --sasl-password-file %s",
			shellword.Quote(p.Profile.Bootstrap()), trust, setup.AdminUser,
			shellword.Quote(p.Target.Path(setup.PasswordFile)))
	}

	address := net.JoinHostPort(broker.AdvertisedHost, strconv.Itoa(broker.Port))
	if address == connection.DefaultBootstrap && p.Profile.Current == profiles.None {
		return ""
	}
	return " -b " + shellword.Quote(address)
}
