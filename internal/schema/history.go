package schema

import "context"

// Version is a schema's place in a subject.
type Version struct {
	Number  int32
	ID      int32
	Deleted bool // softly; a client of the REST API does not know it
}

// Subjects is a Source that also finds schemas by their subject.
type Subjects interface {
	Source
	// Subject returns a subject's versions in ascending order, with the softly deleted ones. An unknown subject has
	// none. An error means that the caller should try again later.
	Subject(ctx context.Context, name string) ([]Version, error)
}

// History is a Source that also knows how its schemas follow each other. Its errors mean that the caller should try
// again later.
type History interface {
	Source
	// Numbers returns the number of each id that the registry has now. It makes at most one request.
	Numbers(ctx context.Context, ids []ID) (map[ID]int32, error)
	// Versions returns the versions of a subject that has a schema, in ascending order and with the softly deleted
	// ones. Of several such subjects it prefers the given one. It returns none if no subject has the schema.
	Versions(ctx context.Context, id int32, subject string) ([]Version, error)
}
