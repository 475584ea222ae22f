package topicrestore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// subjects returns the subjects to restore, each with its name in the cluster.
func (r *Restore) subjects() []subjectPair {
	var pairs []subjectPair
	for _, suffix := range topicSuffixes {
		pairs = append(pairs, subjectPair{from: r.Topic + suffix, to: r.Name + suffix})
	}

	// The topic's settings and its table go on naming these subjects.
	named := r.source.topic.Config.Subjects()
	others := append([]string{named.Key.Name, named.Value.Name}, r.Subjects...)
	if table := r.source.table; table != nil {
		others = append(others, table.State.Decoding.Key.Name, table.State.Decoding.Value.Name)
	}
	for _, name := range others {
		if name != "" {
			pairs = append(pairs, subjectPair{from: name, to: name})
		}
	}
	return pairs
}

func (r *Restore) planSchemas(ctx context.Context) (*schemaMerge, error) {
	saved, err := r.Backup.Schemas.Current(ctx)
	if err != nil {
		return nil, err
	}
	current, err := r.Target.Schemas.Current(ctx)
	if err != nil {
		return nil, err
	}

	for _, name := range r.Subjects {
		if len(saved.Versions(name)) == 0 {
			return nil, fmt.Errorf("the backup has no subject %q", name)
		}
	}
	return mergeSchemas(saved, current, r.subjects())
}

// restoreSchemas changes the registry in one commit.
func (r *Restore) restoreSchemas(ctx context.Context) error {
	for {
		merge, err := r.planSchemas(ctx)
		if err != nil {
			return err
		}

		err = r.commitSchemas(ctx, merge)
		if errors.Is(err, schemastore.ErrConflict) {
			continue
		}
		if err != nil {
			return fmt.Errorf("restore the schemas: %w", err)
		}

		r.result.Subjects = append(r.result.Subjects, slices.Compact(slices.Sorted(slices.Values(merge.changedSubjects)))...)
		if left := merge.subjectsLeftOut(); len(left) > 0 {
			r.Warn(fmt.Sprintf("this cluster lacks the schemas of the backup's subjects %s: if the topic's records use one, "+
				"restore the topic with --subject NAME", strings.Join(left, ", ")))
		}
		return nil
	}
}

func (r *Restore) commitSchemas(ctx context.Context, merge *schemaMerge) error {
	if len(merge.change) == 0 {
		return nil
	}

	var texts []string
	for _, e := range merge.added {
		definition, err := r.Backup.Schemas.Definition(ctx, e)
		if err == nil {
			err = r.Target.Schemas.ReserveID(ctx, e)
		}
		if err != nil {
			return fmt.Errorf("schema %d: %w", e.ID, err)
		}
		texts = append(texts, definition.Text)
	}
	return r.Target.Schemas.Commit(ctx, merge.current, merge.change, texts...)
}
