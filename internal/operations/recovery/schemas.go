package recovery

import (
	"context"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// planSchemas restores the schema registry: its index from the backup, by the rule of planHashes, and every schema in
// the object store that Redis lacks. Tables may depend on those even if there is no backup.
func (p *Plan) planSchemas(ctx context.Context, s Source, redis recoveryfile.Redis) error {
	stored, revision, err := redis.ReadHash(ctx, recoveryfile.Schemas)
	if err != nil {
		return err
	}
	var saved []recoveryfile.Field
	if p.state != nil && (revision == "" || s.Backup != "") {
		saved = p.state.Hashes[recoveryfile.Schemas]
	}
	archive := schemastore.NewArchive(s.Store, s.NamespaceFolder())
	r, err := archive.PlanRestore(ctx, fieldMap(stored), fieldMap(saved))
	if err != nil {
		return err
	}
	for _, location := range r.Corrupt {
		p.notRestored("the schema %s, which is corrupt", location)
	}
	interrupted := revision == "" && len(stored) > 0 // an interrupted recovery leaves no revision
	if len(r.Index) > 0 || interrupted {
		p.schemaTexts = fieldList(r.Texts)
		p.Hashes = append(p.Hashes,
			Hash{Name: recoveryfile.Schemas, Entries: r.Schemas, Action: Restore, fields: fieldList(r.Index)})
	}
	return nil
}

// restoreSchemaTexts must precede the index, which refers to the texts.
func (p *Plan) restoreSchemaTexts(ctx context.Context, redis recoveryfile.Redis) error {
	return redis.RestoreHash(ctx, schemastore.TextsHash(redis.Namespace), p.schemaTexts)
}

func fieldMap(fields []recoveryfile.Field) map[string]string {
	m := make(map[string]string, len(fields))
	for _, f := range fields {
		m[string(f[0])] = string(f[1])
	}
	return m
}

// fieldList sorts by name, which puts the registry's ids before the versions that refer to them.
func fieldList(m map[string]string) (fields []recoveryfile.Field) {
	for _, name := range slices.Sorted(maps.Keys(m)) {
		fields = append(fields, recoveryfile.Field{recoveryfile.Text(name), recoveryfile.Text(m[name])})
	}
	return fields
}
