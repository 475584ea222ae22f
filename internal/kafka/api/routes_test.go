package api

import (
	"bufio"
	"bytes"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var update = flag.Bool("update", false, "write docs/reference/protocol.md")

const protocolPage = "../../../docs/reference/protocol.md"

// advertised is an API as Apache Kafka advertises it.
type advertised struct {
	key, min, max int16
	name          string
}

func kafkaAdvertises(t *testing.T) []advertised {
	t.Helper()
	raw, err := os.ReadFile("testdata/kafka-4.4-api-versions.txt")
	if err != nil {
		t.Fatal(err)
	}
	var list []advertised
	for lines := bufio.NewScanner(bytes.NewReader(raw)); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "#") {
			continue
		}
		var a advertised
		if _, err := fmt.Sscan(lines.Text(), &a.key, &a.name, &a.min, &a.max); err != nil {
			t.Fatalf("%q: %v", lines.Text(), err)
		}
		list = append(list, a)
	}
	return list
}

// TestProtocolPageMatchesTheRoutes keeps the users' page equal to the route table; -update writes it.
func TestProtocolPageMatchesTheRoutes(t *testing.T) {
	want := renderProtocolPage(kafkaAdvertises(t))
	if *update {
		if err := os.WriteFile(protocolPage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(protocolPage)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Errorf("%s does not match the route table: run go test ./internal/kafka/api -update", protocolPage)
	}
}

func renderProtocolPage(kafka []advertised) string {
	var b strings.Builder
	b.WriteString(`# Kafka protocol

<!-- Written by go test ./internal/kafka/api -update from the route table in internal/kafka/api/routes.go. -->

korvet serves the API versions of Apache Kafka 4.4, except as noted. Some APIs
[only return errors](compatibility.md). [ACLs](acls.md#operations) explains how the operations in the last column combine.

| key | API | versions | ACLs |
|---|---|---|---|
`)
	served := declaredRoutes()
	var missing []string
	for _, k := range kafka {
		r := served[k.key]
		if r == nil {
			missing = append(missing, fmt.Sprintf("%s (%d)", k.name, k.key))
			continue
		}
		fmt.Fprintf(&b, "| %d | %s | %s | %s |\n", r.key, r.name, describeVersions(r, k), describeNeeds(r.needs))
	}
	b.WriteString(`
As in Kafka, any other API or version is logged and closes the connection. The exception is ApiVersions, which returns
UNSUPPORTED_VERSION and the supported range in a version 0 response.

`)
	fmt.Fprintf(&b, "Not served: %s.\n", strings.Join(missing, ", "))
	return b.String()
}

// describeVersions formats a route's versions, and Kafka's if they differ.
func describeVersions(r *route, k advertised) string {
	if r.key == kmsg.Produce.Int16() {
		k.min = 3 // Kafka advertises the earlier versions, but refuses them.
	}

	if r.min == k.min && r.max == k.max {
		return span(r.min, r.max)
	}
	return fmt.Sprintf("%s (Kafka: %s)", span(r.min, r.max), span(k.min, k.max))
}

// span formats a range of versions.
func span(from, to int16) string {
	if from == to {
		return fmt.Sprint(from)
	}
	return fmt.Sprintf("%d to %d", from, to)
}

func TestRoutesMatchKafka(t *testing.T) {
	kafka := kafkaAdvertises(t)
	for key, r := range declaredRoutes() {
		if r.silent {
			continue
		}
		at := slices.IndexFunc(kafka, func(a advertised) bool { return a.key == key })
		if at < 0 || kafka[at].name != r.name || kafka[at].max < r.max {
			t.Errorf("%s (%d) up to version %d is not Kafka's", r.name, key, r.max)
		}
		if kmsg.RequestForKey(key).MaxVersion() < r.max {
			t.Errorf("%s: kmsg does not know version %d", r.name, r.max)
		}
	}
}

// TestEveryAdvertisedVersionIsServed sends a default request in each version. The response must match that version's
// layout exactly.
func TestEveryAdvertisedVersionIsServed(t *testing.T) {
	b := newBroker(t, nil)
	resp := do[*kmsg.ApiVersionsResponse](b, apiVersionsRequest(), 3)
	for _, k := range resp.ApiKeys {
		for version := k.MinVersion; version <= k.MaxVersion; version++ {
			req := kmsg.RequestForKey(k.ApiKey)
			req.SetVersion(version)
			if d, ok := req.(interface{ Default() }); ok {
				d.Default()
			}
			if p, ok := req.(*kmsg.ProduceRequest); ok {
				p.Acks = -1
			}
			a := b.await(b.startRequest(req, version))
			if a.err != nil {
				t.Errorf("%s version %d: %v", kmsg.NameForKey(k.ApiKey), version, a.err)
				continue
			}
			b.decode(req, a)
		}
	}
}

func apiVersionsRequest() *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "test", "1.0"
	return req
}
