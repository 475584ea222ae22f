// Package redischeck diagnoses a Redis that is to hold korvet's data. Read collects facts from the server, and Judge, a
// pure function, turns them into findings.
package redischeck

import (
	"cmp"
	"slices"
	"strings"
)

// Level is the severity of a finding.
type Level string

const (
	// Error means that acknowledged records can be lost, or that a broker cannot work.
	Error Level = "error"
	// Warning means a risk, an avoidable cost, or a check that could not be made.
	Warning Level = "warning"
	// OK means that the check passed.
	OK Level = "ok"
)

// Finding is the result of one check.
type Finding struct {
	Check string `json:"check"`
	Level Level  `json:"level"`
	Seen  string `json:"seen"`
	Why   string `json:"why,omitempty"`  // why it matters
	Cure  string `json:"cure,omitempty"` // the remedy, in prose
	// Settings are the lines of redis.conf that fix the problem. Remedy says how to apply them.
	Settings []string `json:"settings,omitempty"`
}

// Use describes how korvet uses the Redis.
type Use struct {
	Namespace string // prefix of korvet's keys
	Messages  bool   // whether it holds the streams
	Child     bool   // whether it is the child Redis of a single broker
	Peers     bool   // whether it is the primary of a replicated cluster
}

// check evaluates one aspect of a Redis. It returns no finding if it has nothing to report.
type check func(Facts, Use) []Finding

// startupChecks are the checks whose errors keep a broker from starting.
func startupChecks() []check {
	return []check{infoAccess, version, trims, eviction, persistence, sharded, waitAOF}
}

// Judge returns all findings, the worst first.
func Judge(f Facts, u Use) []Finding {
	all := run(f, u, append(startupChecks(), trimsUntested, configAccess, tornAppends, disk, memory, fragmentation, nodes, role,
		coverage, replicas, latency, clients, forks, users, workerCommands, workerHealth))
	for i := range all {
		if u.Peers {
			all[i] = forPeers(all[i])
		} else if u.Child {
			all[i] = forChild(all[i])
		}
	}

	rank := map[Level]int{Error: 0, Warning: 1, OK: 2}
	slices.SortStableFunc(all, func(a, b Finding) int { return cmp.Compare(rank[a.Level], rank[b.Level]) })
	return all
}

// JudgeStart returns the findings of the checks that a broker runs at startup.
func JudgeStart(f Facts) []Finding { return run(f, Use{}, startupChecks()) }

func run(f Facts, u Use, checks []check) []Finding {
	all := []Finding{}
	for _, c := range checks {
		all = append(all, c(f, u)...)
	}
	return all
}

// Count returns the number of findings with a level.
func Count(findings []Finding, level Level) int {
	n := 0
	for _, f := range findings {
		if f.Level == level {
			n++
		}
	}
	return n
}

// Brief formats the finding as one line.
func (f Finding) Brief() string { return joined(f.Seen, f.Why, f.Remedy()) }

func joined(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), ": ")
}

func one(f Finding) []Finding { return []Finding{f} }
