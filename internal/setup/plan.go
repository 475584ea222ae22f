package setup

import (
	"crypto/rand"
	"encoding/json"
	"path"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/security/users"
)

// The files of a machine's folder.
const (
	SettingsFile  = config.DefaultFile
	SecretsFolder = "secrets"
	tlsFolder     = "tls"

	certificateFile  = tlsFolder + "/broker.pem"
	keyFile          = tlsFolder + "/broker.key"
	trustFile        = tlsFolder + "/ca.pem"
	initialUsersFile = SecretsFolder + "/initial-users.json"
	recoveryKeyFile  = SecretsFolder + "/recovery.key"
	peerSecretFile   = SecretsFolder + "/peers.secret"
)

// The administrator's files.
const (
	AdminFolder  = "admin"
	PasswordFile = AdminFolder + "/password"

	authorityFile    = AdminFolder + "/ca.pem"
	authorityKeyFile = AdminFolder + "/ca.key"
)

// Readers says who may read a file.
type Readers int

const (
	Everyone      Readers = iota
	Operators             // the settings, which the packages show only to the service's group
	Broker                // only the user that runs the broker
	Administrator         // only the user who has run korvet init
)

// File is a file to create.
type File struct {
	Path    string // relative, with slashes
	Content []byte
	Readers Readers
}

// Plan is an installation that has not been written yet.
type Plan struct {
	Files []File
	// Folders are those with a settings file: one for each machine of a cluster, and otherwise only ".".
	Folders []string
	// Password is the administrator's, and empty for a laptop.
	Password string
	// TrustFile has the authority that clients must trust. It is empty if their system knows it.
	TrustFile string
	// Expires is when the certificates of a new authority end, and zero for the user's own.
	Expires time.Time
}

// NewPlan creates the secrets and certificates of an installation. It reads the files that the options name.
func NewPlan(o Options) (*Plan, error) {
	given, everywhere, err := separateSecrets(o.Settings)
	if err != nil {
		return nil, err
	}
	if o.Kind == Laptop {
		p := &Plan{}
		p.addMachine(".", o.settingsOf(machine{}, given), everywhere)
		return p, nil
	}

	p := &Plan{Password: NewSecret()}
	p.Files = append(p.Files, File{PasswordFile, []byte(p.Password + "\n"), Administrator})
	shared, err := sharedSecrets(o.Kind, p.Password)
	if err != nil {
		return nil, err
	}
	everywhere = addMissing(everywhere, shared)

	certify, err := p.chooseCertificates(&o)
	if err != nil {
		return nil, err
	}
	for id, names := range o.machineNames() {
		m := machine{id: id, host: names[0]}
		own, err := certify(&m, names)
		if err != nil {
			return nil, err
		}
		p.addMachine(o.folderOf(m), o.settingsOf(m, given), append(own, everywhere...))
	}
	return p, nil
}

// machineNames returns each machine's names, with the advertised one first.
func (o *Options) machineNames() (names [][]string) {
	if o.Kind == Server {
		return [][]string{o.Hosts}
	}
	for _, host := range o.Hosts {
		names = append(names, []string{host})
	}
	return names
}

func (o *Options) folderOf(m machine) string {
	if o.Kind == Cluster {
		return m.host
	}
	return "."
}

func (p *Plan) addMachine(folder string, settings *document, files []File) {
	p.Folders = append(p.Folders, folder)
	for _, f := range append([]File{{SettingsFile, settings.encode(), Operators}}, files...) {
		f.Path = path.Join(folder, f.Path)
		p.Files = append(p.Files, f)
	}
}

// sharedSecrets returns the files that all machines of a secured installation have in common.
func sharedSecrets(kind Kind, adminPassword string) ([]File, error) {
	admin, err := users.NewInitial(AdminUser, adminPassword)
	if err != nil {
		return nil, err
	}
	verifiers, err := json.MarshalIndent(admin, "", "  ")
	if err != nil {
		return nil, err
	}

	files := []File{
		{initialUsersFile, append(verifiers, '\n'), Broker},
		{recoveryKeyFile, []byte(NewSecret() + NewSecret() + "\n"), Broker},
	}
	if kind == Cluster {
		files = append(files, File{peerSecretFile, []byte(NewSecret() + NewSecret() + "\n"), Broker})
	}
	return files, nil
}

// NewSecret returns 130 random bits as letters and digits, which need no quoting in a URL, a shell or a properties file.
func NewSecret() string { return rand.Text() }
