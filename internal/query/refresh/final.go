package refresh

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// A period of a rollup is final once its source has expired one of its records: computing it again would replace the true sum by
// that of the rest. Expired rows cannot tell which period they had. So each of the view's rows has a header with the first offset
// of its period in each partition, as in 5f3a9c01-0@1200,5f3a9c01-1@1187. The topic thus knows its final periods through
// takeovers, backups and the loss of Redis.
const originsHeader = "korvet.view.origins"

// label begins the names of a source's partitions. It is the random end of the topic's id.
func (s *source) label() string { return hex.EncodeToString(s.id[12:]) + "-" }

const noOrigins = "SELECT 0::BIGINT AS period, '' AS origins WHERE false"

// origins returns the query for the header of each period in scope.
func (j *job) origins(work scope) string {
	if !j.plan.isRollup {
		return noOrigins
	}

	var firsts []string
	for _, d := range j.plan.drivers {
		rows := sqltext.Identifier(restrictedName(d))
		if work.isEverything {
			rows = j.tableSQL(d.table)
		}

		s := j.sources[d.table]
		firsts = append(firsts, fmt.Sprintf("SELECT %s, concat('%s', %s, '@', min(%s)) FROM %s GROUP BY 1, %[3]s",
			j.plan.periodOf(d.ValueInUTC()), s.label(), s.partition(), s.offset(), rows))
	}
	return fmt.Sprintf("SELECT period, string_agg(origin, ',' ORDER BY origin) AS origins FROM (%s) AS t(period, origin) "+
		"WHERE period <> %d GROUP BY period", strings.Join(firsts, " UNION ALL "), nullPeriod)
}

const losesFinalPeriods = "the view has final periods, whose source rows have expired, so its name, columns, key, grouping by " +
	"time and source topic cannot change: create another view beside it, or drop it first to give those periods up"

// finalPeriods returns the query for the final periods among the stored rows in scope. It fails if there are some that the plan
// cannot keep.
func (j *job) finalPeriods(inScope string) string {
	m := j.view.Materialization
	expired := j.expiredOffsets()
	if len(expired) == 0 || j.own == nil || m.Result == nil || m.Result.ID != m.ID { // A new view inherits no rows.
		return "SELECT 0::BIGINT AS period WHERE false"
	}

	period := "period"
	if j.isRenamed || !j.keepsShape(m.Result) { // The message reads the row, so that DuckDB raises it only if there is one.
		period = "CAST(error(" + sqltext.Literal(losesFinalPeriods) + " || left(origin, 0)) AS BIGINT)"
	}
	return fmt.Sprintf(`SELECT DISTINCT %s AS period
		FROM (SELECT period, unnest(string_split(origins, ',')) AS origin FROM (SELECT DISTINCT period, origins FROM "stored rows" WHERE %s))
		JOIN (VALUES %s) AS t(log, low, high) ON log = split_part(origin, '@', 1)
		WHERE TRY_CAST(split_part(origin, '@', 2) AS BIGINT) BETWEEN low AND high`, period, inScope, strings.Join(expired, ", "))
}

// driverIDs returns the topics that the periods come from.
func (j *job) driverIDs() (ids []uuid.UUID) {
	for _, d := range j.plan.drivers {
		ids = append(ids, j.sources[d.table].id)
	}
	return ids
}

// checkFinalSources fails if the view no longer reads a topic from which it has final periods, as after that was deleted and
// restored. The offsets in their headers would then mean nothing.
func (j *job) checkFinalSources() error {
	for _, id := range j.result().FinalSources {
		if !slices.Contains(j.driverIDs(), id) {
			return invalid("%s", losesFinalPeriods)
		}
	}
	return nil
}

// expiredOffsets returns a row of VALUES for each range of offsets whose rows retention has removed. Those that DeleteRecords
// has removed count as deleted instead.
func (j *job) expiredOffsets() (rows []string) {
	for _, s := range j.sources {
		for partition, log := range s.position.Logs {
			for _, expired := range log.Expired() {
				rows = append(rows, fmt.Sprintf("('%s%d', %d::BIGINT, %d::BIGINT)", s.label(), partition, expired.Start, expired.End-1))
			}
		}
	}
	return rows
}

// keepsShape reports whether rows of an earlier result can stand beside those of the plan. Their types may differ, since the
// table converts them.
func (j *job) keepsShape(was *views.Result) bool {
	now := j.result()
	hasSameName := func(a, b views.Column) bool { return a.Name == b.Name }
	return j.storesTime() && was.Period == now.Period && slices.Equal(was.Key, now.Key) && slices.EqualFunc(was.Columns, now.Columns, hasSameName)
}
