package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/test/bench/proc"
)

// These parts of the sql measure have many callers, many tables or many values.

const (
	turnTakers = 50
	viewers    = 30
	// A dashboard is refreshed refreshes times in a round, once in refreshEvery.
	refreshes    = 5
	refreshEvery = 2 * time.Second

	listedTables = 1000
	// listingPause lets live tables regain their share of the CPU, which one listing uses up.
	listingPause = 10 * time.Second
	arrayValues  = 100_000
)

// clientAt returns a client with an address of its own on loopback, which only Linux has without setting it up.
func clientAt(n int) *http.Client {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(n+1))}}
	return &http.Client{Transport: &http.Transport{DialContext: dialer.DialContext}}
}

// turns times a small query that is never shared, from one caller and from many who take turns.
func (m *sqlMeasurement) turns(ctx context.Context) error {
	m.progress("%-7s callers take turns", m.name)
	var clients []*http.Client
	for n := range turnTakers {
		clients = append(clients, clientAt(n))
		defer clients[n].CloseIdleConnections()
	}

	request := sqlRequest{Query: strings.Replace(groupQuery, "clicks", "small", 1)}
	for round := range m.Rounds {
		for _, callers := range rotated([]int{1, turnTakers}, round) {
			began := time.Now()
			for n := range turnTakers {
				if _, err := m.post(ctx, clients[n%callers], request); err != nil {
					return err
				}
			}
			m.add(fmt.Sprint("sql.turns.", callers), time.Since(began).Seconds()*1000/turnTakers)
		}
	}
	return nil
}

// dashboards measures the CPU time of the panels for one viewer and for many, who refresh together while records arrive.
func (m *sqlMeasurement) dashboards(ctx context.Context) error {
	return m.whileArriving(ctx, m.panelRecords, func() error {
		filesBefore, err := m.liveFiles()
		if err != nil {
			return err
		}

		for round := range m.Rounds {
			cpu := map[int]float64{}
			for _, n := range rotated([]int{0, 1, viewers}, round) {
				m.progress("%-7s a dashboard with %d viewers", m.name, n)
				cpu[n], err = m.view(ctx, n)
				if err != nil {
					return err
				}
			}
			m.add("sql.viewers.1", (cpu[1]-cpu[0])*1000/refreshes)
			m.add("sql.viewers.30", (cpu[viewers]-cpu[0])*1000/refreshes)
		}

		files, err := m.liveFiles()
		m.add("sql.viewers.files", float64(files-filesBefore))
		return err
	})
}

// view returns the CPU seconds of the broker's processes during some refreshes. A viewer asks for one panel after the other.
func (m *sqlMeasurement) view(ctx context.Context, viewers int) (float64, error) {
	broker := m.processes()["broker"]
	before, err := proc.CPUWithChildren(broker)
	if err != nil {
		return 0, err
	}

	for range refreshes {
		var all errgroup.Group
		all.Go(func() error { return wait(ctx, refreshEvery) })
		for range viewers {
			all.Go(func() error {
				for _, p := range panels {
					if _, err := m.viaAPI(ctx, p.query); err != nil {
						return err
					}
				}
				return nil
			})
		}
		if err := all.Wait(); err != nil {
			return 0, err
		}
	}

	after, err := proc.CPUWithChildren(broker)
	return after - before, err
}

// liveFiles counts the files in the folders live/ of all tables.
func (m *sqlMeasurement) liveFiles() (int, error) {
	files, err := filepath.Glob(filepath.Join(m.tablesDir(), "*", "live", "*"))
	return len(files), err
}

// array times a filter with a long array as its parameter.
func (m *sqlMeasurement) array(ctx context.Context) error {
	offsets := make([]int, arrayValues)
	for i := range offsets {
		offsets[i] = 3 * i
	}
	parameters, _ := json.Marshal([]any{offsets}) // Numbers always encode.

	request := sqlRequest{Query: "SELECT count(*) FROM clicks WHERE _kafka_offset IN ? " + neverShared, Params: parameters}
	return m.alternate(ctx, sqlSide{"sql.array", func() (string, error) { return m.post(ctx, http.DefaultClient, request) }})
}

// listing times the list of the columns of many tables: first while each has a record that it has not seen, and then again.
func (m *sqlMeasurement) listing(ctx context.Context) error {
	m.progress("%-7s creating %d topics", m.name, listedTables)
	client, err := kgo.NewClient(kgo.SeedBrokers(m.system.Address()))
	if err != nil {
		return err
	}
	defer client.Close()

	var records []*kgo.Record
	for n := range listedTables {
		topic := fmt.Sprint("listed", n)
		if err := m.admin().CreateTopic(ctx, m.system.Address(), topic, 1, 1, m.tableSettings("delete")); err != nil {
			return err
		}
		records = append(records, &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, `{"id":1,"name":"a","field%d":1.5}`, n)})
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}

	const query = "SELECT count(*) AS n FROM information_schema.columns WHERE table_schema = 'korvet_live' AND column_name LIKE 'field%'"
	for round := range 1 + m.Rounds {
		if err := wait(ctx, listingPause); err != nil {
			return err
		}

		began := time.Now()
		got, err := m.viaAPI(ctx, query)
		for err != nil && strings.Contains(err.Error(), "no time to load") {
			got, err = m.viaAPI(ctx, query)
		}
		if err != nil {
			return err
		}
		if !slices.Equal(strings.Fields(got), []string{"n", fmt.Sprint(listedTables)}) {
			return fmt.Errorf("the listing of %d tables has given %q", listedTables, got)
		}

		metric := "sql.listing"
		if round == 0 {
			metric += ".first"
		}
		m.add(metric, time.Since(began).Seconds())
	}
	return nil
}
