//go:build !nocatalogs

package extcatalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog"
	"github.com/apache/iceberg-go/catalog/hive"
	"github.com/beltran/gohive"
	hms "github.com/beltran/gohive/hive_metastore"
)

// hiveLimits hold whichever database a metastore uses. Hive's tables for MySQL store Latin-1, PostgreSQL refuses NUL,
// and tables from before Hive 2.3 have 4,000 characters for a type or a value.
var hiveLimits = limits{maxTypeBytes: 4000, maxValueBytes: 4000, inLine: printableASCII, inValue: printableASCII}

func printableASCII(r rune) bool { return r >= ' ' && r <= '~' }

// maxLockNameBytes limits a table's name in the metastore's table of locks. The name itself may be twice as long.
const maxLockNameBytes = 128

// connectHive returns a client with one connection, whose requests stay within the metastore's limits.
func connectHive(p iceberg.Properties) (catalog.Catalog, error) {
	uri, err := url.Parse(p[hive.URI])
	if err != nil {
		return nil, err
	}
	port, err := strconv.Atoi(cmp.Or(uri.Port(), "9083"))
	if err != nil || uri.Hostname() == "" {
		return nil, errors.New("the URI must be thrift://host:port")
	}

	conn, err := gohive.ConnectToMetastore(uri.Hostname(), port, "NOSASL", gohive.NewMetastoreConnectConfiguration())
	if err != nil {
		return nil, fmt.Errorf("connect to metastore: %w", err)
	}
	return hive.NewCatalogWithClient(metastore{conn.Client, conn}, p), nil
}

// metastore implements hive.HiveClient.
type metastore struct {
	*hms.ThriftHiveMetastoreClient
	conn *gohive.HiveMetastoreClient
}

func (m metastore) CreateTable(ctx context.Context, t *hms.Table) error {
	fitHiveTable(t, nil)
	return m.conn.Client.CreateTable(ctx, t)
}

// AlterTable commits. The caller holds the table's lock.
func (m metastore) AlterTable(ctx context.Context, database, name string, t *hms.Table) error {
	stored, err := m.GetTable(ctx, database, name)
	if err != nil {
		return fmt.Errorf("read listing: %w", err)
	}

	fitHiveTable(t, stored.Parameters)
	if err := m.unlistChangedColumns(ctx, stored, t.Sd.Cols); err != nil {
		return fmt.Errorf("remove changed columns from listing: %w", err)
	}
	return m.conn.Client.AlterTable(ctx, database, name, t)
}

// unlistChangedColumns ends the stored list of columns before the first position whose type is about to change. By
// default, a metastore refuses most changes of the type at a position, but lets a list shrink and grow.
//
// The table keeps its metadata file, and the lock keeps other commits out, so this step commits nothing and undoes
// nothing. If the commit then fails, the next one completes the list.
func (m metastore) unlistChangedColumns(ctx context.Context, stored *hms.Table, next []*hms.FieldSchema) error {
	if stored.Sd == nil {
		return nil
	}

	for i := range min(len(stored.Sd.Cols), len(next)) {
		if stored.Sd.Cols[i].Type != next[i].Type {
			stored.Sd.Cols = stored.Sd.Cols[:i]
			return m.conn.Client.AlterTable(ctx, stored.DbName, stored.TableName, stored)
		}
	}
	return nil
}

// Lock locks a table with a long name by the name's beginning. Tables that share it wait for each other.
func (m metastore) Lock(ctx context.Context, request *hms.LockRequest) (*hms.LockResponse, error) {
	for _, c := range request.Component {
		c.Tablename = new(hiveLimits.shorten(c.GetTablename(), maxLockNameBytes))
	}
	return m.conn.Client.Lock(ctx, request)
}

func (m metastore) CheckLock(ctx context.Context, id int64) (*hms.LockResponse, error) {
	return m.conn.Client.CheckLock(ctx, &hms.CheckLockRequest{Lockid: id})
}

func (m metastore) Unlock(ctx context.Context, id int64) error {
	return m.conn.Client.Unlock(ctx, &hms.UnlockRequest{Lockid: id})
}

func (m metastore) Close() error {
	m.conn.Close()
	return nil
}

// fitHiveTable shortens a table's listing. A parameter that is stored already stays, because this metastore has
// accepted it, and another program may depend on it.
func fitHiveTable(t *hms.Table, stored map[string]string) {
	parameters := hiveLimits.parameters(t.Parameters)
	for name, value := range stored {
		next, ok := t.Parameters[name]
		if ok && next == value && !isOwnProperty(name) {
			parameters[name] = value
		}
	}
	t.Parameters = parameters

	var kept []*hms.FieldSchema
	list := newColumnList(hiveLimits)
	for _, c := range t.Sd.Cols {
		if listed, ok := list.add(listedColumn{c.Name, c.Type, c.Comment}); ok {
			kept = append(kept, &hms.FieldSchema{Name: listed.name, Type: listed.typ, Comment: listed.comment})
		}
	}
	t.Sd.Cols = kept
}
