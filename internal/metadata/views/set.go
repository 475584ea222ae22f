package views

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Set has views by their names. The sets that a Store returns must not be modified.
type Set map[string]*View

// Names returns the sorted names.
func (s Set) Names() []string { return slices.Sorted(maps.Keys(s)) }

// Reach is what the reading of some names involves.
type Reach struct {
	// Views has the plain views, each after those that it uses.
	Views []*View
	// Tables has the sorted names of the live tables, which include the materialized views.
	Tables []string
}

// Reach follows some names through the plain views. It fails for views that use each other.
func (s Set) Reach(names []string) (Reach, error) {
	var r Reach
	err := s.walk(names, func(v *View) bool { return !v.IsMaterialized() }, func(name string) {
		if v := s[name]; v != nil && !v.IsMaterialized() {
			r.Views = append(r.Views, v)
		} else {
			r.Tables = append(r.Tables, name)
		}
	})
	slices.Sort(r.Tables)
	return r, err
}

// CheckAcyclic fails if a view uses itself, through whichever others.
func (s Set) CheckAcyclic() error {
	return s.walk(s.Names(), func(*View) bool { return true }, func(string) {})
}

// walk visits each name once, after the names that it uses. It enters only the views that enters accepts.
func (s Set) walk(names []string, enters func(*View) bool, visit func(name string)) error {
	visited := map[string]bool{}
	var path []string

	var descend func(names []string) error
	descend = func(names []string) error {
		for _, name := range names {
			if start := slices.Index(path, name); start >= 0 {
				return fmt.Errorf("a view cannot use itself: %s uses %s", strings.Join(path[start:], " uses "), name)
			}
			if visited[name] {
				continue
			}

			if v := s[name]; v != nil && enters(v) {
				path = append(path, name)
				if err := descend(v.Uses); err != nil {
					return err
				}
				path = path[:len(path)-1]
			}
			visited[name] = true
			visit(name)
		}
		return nil
	}
	return descend(names)
}

// InOrder returns the views among some names and all that they use, each after those that it uses. The set must have no cycle.
func (s Set) InOrder(names []string) (ordered []*View) {
	_ = s.walk(names, func(*View) bool { return true }, func(name string) {
		if v := s[name]; v != nil {
			ordered = append(ordered, v)
		}
	})
	return ordered
}

// Derived returns the views that use a table or a view, also through others. Each comes after those of them that it uses.
func (s Set) Derived(name string) (derived []*View) {
	isDerived := map[string]bool{name: true}
	for _, v := range s.InOrder(s.Names()) {
		if v.Name != name && slices.ContainsFunc(v.Uses, func(used string) bool { return isDerived[used] }) {
			isDerived[v.Name] = true
			derived = append(derived, v)
		}
	}
	return derived
}

// MayHold returns the materialized views whose topics may have values from a table, each after those that it uses.
func (s Set) MayHold(table string) []*View {
	derived := s.Derived(table)
	return slices.DeleteFunc(s.InOrder(s.Names()), func(v *View) bool {
		if !v.IsMaterialized() || v.Name == table {
			return true
		}
		result := v.Materialization.Result
		return !slices.Contains(derived, v) && (result == nil || !slices.Contains(result.Sources, table))
	})
}
