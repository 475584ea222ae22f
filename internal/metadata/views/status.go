package views

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata"
)

// Status is what a materialized view's refresher last reported. It is only a report: a refresh never depends on it, and
// the recovery file does not have it.
type Status struct {
	Broker int32 `json:"broker"`
	// CurrentAt is the latest moment as of which the topic is known to equal the query. It is zero if there is none.
	CurrentAt time.Time `json:"current_at,omitzero"`
	// RefreshedAt is when the query last ran, and TookMs how long that refresh took.
	RefreshedAt time.Time `json:"refreshed_at,omitzero"`
	TookMs      int64     `json:"took_ms,omitempty"`
	Rows        int64     `json:"rows"`
	// Method says for people what a refresh computes, and why.
	Method string `json:"method,omitempty"`
	// FinalPeriods counts the periods that are no longer computed, because some of their source rows have expired.
	FinalPeriods int64 `json:"final_periods,omitempty"`
	// LateRecords counts the records that have come for such periods since this refresher took the view over.
	LateRecords int64 `json:"late_records,omitempty"`
	// Error is why the last refresh has failed. It is empty after a success.
	Error string `json:"error,omitempty"`
}

// Equal reports whether two statuses say the same.
func (s Status) Equal(other Status) bool {
	hasSameTimes := s.CurrentAt.Equal(other.CurrentAt) && s.RefreshedAt.Equal(other.RefreshedAt)
	s.CurrentAt, s.RefreshedAt = other.CurrentAt, other.RefreshedAt
	return hasSameTimes && s == other
}

// overdueGrace covers a takeover by another broker, and the delay of a report.
const overdueGrace = 30 * time.Second

// IsOverdue reports whether the view has missed two refreshes and a takeover. One that was never current is overdue.
func (s Status) IsOverdue(m *Materialization, now time.Time) bool {
	usual := max(m.Interval(), 2*time.Duration(s.TookMs)*time.Millisecond)
	return now.Sub(s.CurrentAt) > 3*usual+overdueGrace
}

// Reports has what the brokers have reported.
type Reports struct {
	Statuses map[string]Status // by the view's name; a view may have none
	// Excused has the boot ids of the brokers that cannot refresh views, as for lack of DuckDB, by their ids. An empty boot id
	// withdraws an excuse.
	Excused map[int32]string
}

// excusedPrefix begins the fields of Reports.Excused. No view's name has a colon.
const excusedPrefix = "broker:"

func (s *Store) statusKey() string { return s.opt.Namespace + ":views:status" }

// do sends one command. Its error is a metadata.ErrUnavailable, except for a nil reply.
func (s *Store) do(ctx context.Context, command rueidis.Completed) (rueidis.RedisMessage, error) {
	ctx, cancel := context.WithTimeout(ctx, s.opt.Timeout)
	defer cancel()

	reply, err := s.redis.Do(ctx, command).ToMessage()
	if err != nil && !rueidis.IsRedisNil(err) {
		return reply, fmt.Errorf("%w: %w", metadata.ErrUnavailable, err)
	}
	return reply, err
}

func (s *Store) readHash(ctx context.Context, key string) (map[string]string, error) {
	reply, err := s.do(ctx, s.redis.B().Hgetall().Key(key).Build())
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	return reply.AsStrMap()
}

// Reports reads all reports, in one command.
func (s *Store) Reports(ctx context.Context) (Reports, error) {
	fields, err := s.readHash(ctx, s.statusKey())
	reports := Reports{Statuses: map[string]Status{}, Excused: map[int32]string{}}
	for name, value := range fields {
		if broker, isExcuse := strings.CutPrefix(name, excusedPrefix); isExcuse {
			id, _ := strconv.ParseInt(broker, 10, 32)
			reports.Excused[int32(id)] = value
		} else {
			reports.Statuses[name] = decodeStatus(value)
		}
	}
	return reports, err
}

// decodeStatus takes a damaged report for a missing one, which the next report replaces.
func decodeStatus(encoded string) (status Status) {
	_ = json.Unmarshal([]byte(encoded), &status)
	return status
}

// Status reads one view's status, which is the zero value if there is none.
func (s *Store) Status(ctx context.Context, name string) (Status, error) {
	reply, err := s.do(ctx, s.redis.B().Hget().Key(s.statusKey()).Field(name).Build())
	if rueidis.IsRedisNil(err) {
		return Status{}, nil
	}
	if err != nil {
		return Status{}, fmt.Errorf("read the status of view %s: %w", name, err)
	}

	encoded, err := reply.ToString()
	return decodeStatus(encoded), err
}

// Report stores the entries of some reports, and keeps all others.
func (s *Store) Report(ctx context.Context, r Reports) error {
	if len(r.Statuses)+len(r.Excused) == 0 {
		return nil
	}

	command := s.redis.B().Hset().Key(s.statusKey()).FieldValue()
	for id, boot := range r.Excused {
		command = command.FieldValue(fmt.Sprint(excusedPrefix, id), boot)
	}
	for name, status := range r.Statuses {
		encoded, err := json.Marshal(status)
		if err != nil {
			return fmt.Errorf("encode the status of view %s: %w", name, err)
		}
		command = command.FieldValue(name, string(encoded))
	}

	if _, err := s.do(ctx, command.Build()); err != nil {
		return fmt.Errorf("report on views: %w", err)
	}
	return nil
}

// ForgetStatuses deletes the statuses of views that no longer exist.
func (s *Store) ForgetStatuses(ctx context.Context, names ...string) error {
	if len(names) == 0 {
		return nil
	}
	if _, err := s.do(ctx, s.redis.B().Hdel().Key(s.statusKey()).Field(names...).Build()); err != nil {
		return fmt.Errorf("delete the statuses of views: %w", err)
	}
	return nil
}
