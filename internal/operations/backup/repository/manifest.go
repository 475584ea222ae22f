package repository

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/operations/tablecopy"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

const (
	// format is the version of the manifest and of the repository's layout.
	format = 1
	// piecesFormat replaces it only for a backup that has a file in pieces, which releases up to 0.7.0 cannot read.
	piecesFormat = 2
	// maxManifestBytes bounds a manifest's JSON. That is about four million files.
	maxManifestBytes = 1 << 30
)

// ErrDamaged is a file of a repository that is not as it was written.
var ErrDamaged = errors.New("damaged")

// objectName matches File.Object.
var objectName = regexp.MustCompile(`^[0-9a-f]{2}/[0-9a-f]{30}$`)

// Manifest describes one backup, which exists once its manifest does.
type Manifest struct {
	Format    int       `json:"format"`
	ID        string    `json:"id"`
	Time      time.Time `json:"time"` // the backup has all that was acknowledged before
	CreatedBy string    `json:"created_by"`
	Keep      int       `json:"keep"` // how many backups the repository keeps
	Origin
	// Mark shows that a restored Redis has reached the time of the backup: see metadata.BackupTarget.
	Mark string `json:"mark"`

	Redis []File `json:"redis"`
	Files []File `json:"files"` // of the remote tier
	// Tables has the versions of each table around the time of Redis's snapshot, by the name of its folder.
	Tables map[string][]tablecopy.Version `json:"tables"`
}

// Origin describes the installation of a backup.
type Origin struct {
	ClusterID     string `json:"cluster_id"`
	Generation    string `json:"generation"`
	StorageFormat int    `json:"storage_format"`
	Namespace     string `json:"namespace"`
	Database      int    `json:"database"` // in Redis
	// Folder is the namespace's folder in the store, or "". Earlier has those from which the tier had moved.
	Folder  string   `json:"folder"`
	Earlier []string `json:"earlier_folders"`
	// Settings are those of the file, the variables and the flags, with secrets masked.
	Settings map[string]string `json:"settings"`
}

// File is a file of an installation.
type File struct {
	Name     string `json:"name"`   // below the data directory, or the namespace's folder
	Object   string `json:"object"` // its copy, below the repository's folder of files
	Size     int64  `json:"size"`
	Checksum uint32 `json:"crc32c"`
	// PieceBytes is set if the copy is divided into objects of that size, of which Object is the first.
	PieceBytes int64 `json:"piece_bytes,omitempty"`
}

func (m *Manifest) allFiles() []File { return slices.Concat(m.Redis, m.Files) }

// neededFormat returns the oldest format that can describe the backup.
func (m *Manifest) neededFormat() int {
	if slices.ContainsFunc(m.Redis, func(f File) bool { return f.PieceBytes != 0 }) {
		return piecesFormat
	}
	return format
}

// Summary describes a backup to its operator.
type Summary struct {
	ID            string    `json:"id"`
	Time          time.Time `json:"time"`
	ClusterID     string    `json:"cluster_id"`
	CreatedBy     string    `json:"created_by"`
	StorageFormat int       `json:"storage_format"`
	Tables        int       `json:"tables"`
	Files         int       `json:"files"`
	Bytes         int64     `json:"bytes"`
}

// Summary counts the backup's content.
func (m *Manifest) Summary() Summary {
	files := m.allFiles()
	return Summary{
		ID: m.ID, Time: m.Time, ClusterID: m.ClusterID, CreatedBy: m.CreatedBy, StorageFormat: m.StorageFormat,
		Tables: len(m.Tables), Files: len(files), Bytes: TotalSize(files),
	}
}

// TotalSize returns the bytes of some files.
func TotalSize(files []File) (total int64) {
	for _, f := range files {
		total += f.Size
	}
	return total
}

// encode returns the manifest as gzipped JSON, whose checksum is gzip's.
func (m *Manifest) encode() ([]byte, error) {
	text, _ := json.Marshal(m) // plain data cannot fail to encode
	if len(text) >= maxManifestBytes {
		return nil, fmt.Errorf("a backup cannot list %d files", len(m.Files))
	}

	var encoded bytes.Buffer
	w := gzip.NewWriter(&encoded)
	_, err := w.Write(text)
	err = errors.Join(err, w.Close())
	return encoded.Bytes(), err
}

func decodeManifest(encoded []byte) (*Manifest, error) {
	r, err := gzip.NewReader(bytes.NewReader(encoded))
	if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrDamaged, err)
	}
	text, err := io.ReadAll(io.LimitReader(r, maxManifestBytes))
	if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrDamaged, err)
	}

	m := &Manifest{}
	err = json.Unmarshal(text, m)
	if m.Format > piecesFormat {
		return nil, fmt.Errorf("it needs a later release of korvet, such as %q", m.CreatedBy)
	}
	if err == nil {
		err = m.validate()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrDamaged, err)
	}

	// Backups of releases up to 0.7.0 have the recovery file's settings under other names.
	names := strings.NewReplacer("korvet.storage.remote.backup.", "korvet.storage.remote.recovery-file.")
	settings := map[string]string{}
	for name, text := range m.Settings {
		settings[names.Replace(name)] = text
	}
	m.Settings = settings
	return m, nil
}

// validate refuses the names that would lead a restore out of its folders.
func (m *Manifest) validate() error {
	if m.Format != m.neededFormat() || len(m.Redis) == 0 {
		return errors.New("it lists no snapshot of Redis")
	}

	for i, f := range m.allFiles() {
		isLocal := fs.ValidPath(f.Name) && !strings.Contains(strings.ReplaceAll(f.Name, "%25", ""), "%")
		hasValidPieces := f.PieceBytes == 0
		if i < len(m.Redis) {
			isLocal = isLocal && redisproc.IsPartName(f.Name)
			hasValidPieces = hasValidPieces || (f.PieceBytes > 0 && f.Size/f.PieceBytes < maxPieces)
		}
		if !isLocal || !hasValidPieces || !objectName.MatchString(f.Object) || f.Size < 0 {
			return fmt.Errorf("the entry of %q is not valid", f.Name)
		}
	}
	return nil
}
