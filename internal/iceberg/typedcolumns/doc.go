// Package typedcolumns turns the fields of records into typed table columns. See docs/adr/typed-columns.md for the
// reasons, and docs/reference/column-types.md for the rules that users see.
//
// A [Set] is the typed columns of one table. It learns from records, which means that it adds and widens columns until
// they hold the records' values. A [Shredder] is made for the set's columns at one moment, and splits each record into
// one cell per column. Once the set has changed, the shredder is stale, and the caller makes a new one for a new data
// file. [Evolve] puts the columns into the table's schema, and [NewSet] reads them back. Each column's comment says
// which field it holds, and of which [Source]: the value, the key, or the row or operation of a change event.
//
// # Plain JSON
//
// A table has no typed columns yet, and gets the value {"price": 10}.
//
//  1. [Shredder.Split] walks the object's members (putObject). It finds no column for price, and reports that the
//     record does not fit. The caller passes the record to [Shredder.Learn], together with those that follow.
//  2. Package autotype samples their values, and chooses the narrowest type that holds nearly all of each field.
//  3. Set.adapt adds the column: price long. A new shredder fills its cell with 10.
//
// The next value is {"price": 19.99}, which needs a double. Iceberg cannot change a long to a double, so the set adds a
// [Pending] column, which becomes the field's target: the column that must hold every value. The caller backfills it by
// rewriting the older files, and [Set.Promoted] then gives it the name.
//
//	                     columns                       row of 10   row of 19.99
//	at first             price long                    10
//	after the widening   price long                    10          null
//	                     price_pending_double double   null        19.99
//	after the backfill   price double                  10          19.99
//
// The value {"price": "N/A"} widens nothing, because that text means that the price is missing. Its cell is null, and
// it is counted as a [Misfit], which is a value that the table lacks or holds in an unsuitable type. So is
// {"price": "free"}, until [Set.Review] finds so many such values that the column becomes text.
//
// # Records with a schema
//
// Here the schema decides the columns, and not the values. The schema with which a record was written is its writer.
// Suppose that a subject has two Avro versions, and that the second renames a field:
//
//	schema 1   {"name": "town", "type": "string"}
//	schema 2   {"name": "city", "type": "string", "aliases": ["town"]}
//
// A record of schema 1 has already added the column town. Now a record of schema 2 has the city "Oslo".
//
//  1. reader.read has package decode turn the bytes into a decode.Value: a Struct whose field city has the cell "Oslo".
//  2. The writer is new, so Set.learnType fetches its history, which is the type of each version of the subject.
//  3. level.slots lists the type's slots, which are the parts of a value that can have a column. A slot is usually a
//     field, as city is here, but can also be a branch of an Avro union (slots.go).
//  4. A lineage follows the fields through the history, and gives each field one identity for all versions. Because of
//     the alias, town in schema 1 and city in schema 2 have the same identity.
//  5. assign makes an assignment, which pairs the slots with the existing columns. The column town holds the identity
//     of city, so city needs no new column.
//  6. A joiner adds a column for each slot that needs one, and widens the paired columns if their types are too narrow.
//     Here it changes nothing.
//  7. assignment.entries records the pairing in the column's comment, as the entries of a knownAs:
//     ["town","schema 1: town","city","schema 2: city"].
//  8. bindRoot makes a binding, which is the plan for filling the columns from this writer's cells. It pairs slots and
//     columns by those entries alone (match), so it does not need the history. The plan here is to copy the cell of
//     city to the column town.
//  9. Shredder.putDecoded has a converter carry out the plan, and the column town gets "Oslo".
//
// If the writer lacks a column's field, the binding has a fallback instead, which fills the cell with the default that
// another version has stated. The column's comment stores that too.
//
// A shredder caches its bindings, so further records of the writer take only the first and the last step.
//
// example_test.go runs both examples.
package typedcolumns
