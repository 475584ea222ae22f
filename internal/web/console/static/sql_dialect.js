// The words of DuckDB's SQL, for highlighting, completion and quoting.
import { SQLDialect } from "./codemirror.js";

/** @param {string} text */
const words = (text) => text.trim().split(/\s+/);

// These two lists hold the words that duckdb_keywords() does not allow as a column's name.
const commonReserved = words(`
  all and anti any array as asc asof at by case cast collate columns cross desc describe distinct else end except from full glob group
  having ilike in inner intersect is join lambda lateral left like limit natural not offset on or order outer pivot positional qualify
  right select semi show similar some summarize table tablesample then to try_cast union unpivot using when where window with`);
const otherReserved = words(`
  analyse analyze asymmetric authorization binary both check collation column concurrently constraint create default deferrable do false
  fetch for foreign freeze generated initially into isnull leading map notnull null only overlaps pivot_longer pivot_wider placing
  primary references returning struct symmetric trailing true unique unpack variadic verbose`);
const reserved = new Set([...commonReserved, ...otherReserved]);

const unreserved = words("between exclude exists filter following interval nulls over partition preceding recursive unbounded values");
const functions = words(`
  abs any_value approx_count_distinct arg_max arg_min avg ceil coalesce concat contains count date_diff date_part date_trunc decode
  dense_rank epoch_ms floor greatest histogram json_extract json_extract_string lag lead least length list lower max median min now
  nullif quantile_cont rank regexp_extract regexp_matches replace round row_number split_part starts_with stddev strftime string_agg
  strptime substring sum time_bucket to_timestamp trim unnest upper`);

export const dialect = SQLDialect.define({
  keywords: [...commonReserved, ...unreserved].join(" "),
  builtin: functions.join(" "),
  types: "bigint blob boolean date decimal double float hugeint integer json timestamptz uuid varchar",
  doubleDollarQuotedStrings: true,
  caseInsensitiveIdentifiers: true,
});

/** @param {string} word */
export const isReserved = (word) => reserved.has(word.toLowerCase());

/**
 * Writes the name of a table or column for a query.
 * @param {string} name
 */
export const identifier = (name) => (/^[a-z_]\w*$/i.test(name) && !isReserved(name) ? name : `"${name.replaceAll('"', '""')}"`);
