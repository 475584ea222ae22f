package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

const (
	orderV1 = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"city","type":"string"}]}`
	orderV2 = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"city","type":"string"},
		{"name":"note","type":["null","string"],"default":null}]}`
	orderBroken = `{"type":"record","name":"Order","fields":[{"name":"id","type":"boolean"}]}`
	moneyProto  = "syntax = \"proto3\";\npackage shop;\nmessage Money { int32 cents = 1; }\n"
	priceProto  = "syntax = \"proto3\";\npackage shop;\nimport \"money.proto\";\nmessage Other { bool x = 1; }\n" +
		"message Price { string sku = 1; Money net = 2; }\n"
)

func TestSchemasEncodeAndDecodeRecords(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	port := freePort(t)
	s, _ := startShell(t, "--korvet.http.port="+port)
	registry, dir := " --schema-registry 127.0.0.1:"+port, t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return " " + path + registry
	}
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(orderV1 + "\r\n")

	s.prints("schemas list --json"+registry, "[]\n")
	s.expect("", "schemas register orders-value"+file("order.avsc", orderV1), exitOK, "is version 1 of")
	s.expect("", "schemas register orders-value"+file("saved.JSON", utf16), exitOK, "is version 1 of")
	s.expect(orderV1, "schemas register orders-value -"+registry, exitUsage, "--type")
	s.expect("", "schemas check orders-value"+file("broken.avsc", orderBroken), exitError, "not compatible", "boolean")
	s.expect("", "schemas register orders-value"+file("broken.avsc", orderBroken), exitError, "compatible")
	s.expect("", "schemas check order-value"+file("broken.avsc", orderBroken), exitOK, "order-value has no schema")
	const level = "schemas compatibility "
	s.expect("", level+"orders-value --set none"+registry, exitOK, "of subject orders-value is NONE")
	s.expect("", "schemas check orders-value"+file("broken.avsc", orderBroken), exitOK, "is compatible")
	s.expect("", level+"--global --set full_transitive --json"+registry, exitOK, `"FULL_TRANSITIVE"`)
	s.expect("", level+"orders-value --reset"+registry, exitOK, "is FULL_TRANSITIVE")
	s.expect("", level+"--global --reset"+registry, exitOK, "of the registry is BACKWARD")
	s.expect("", level+"order-value --reset"+registry, exitOK, "is BACKWARD", "order-value has no schema")
	s.expect("", level+"orders-value --set strict"+registry, exitError, "Invalid compatibility level")
	s.expect("", level+"--set none"+registry, exitUsage, "a subject or --global")
	s.expect(orderV2, "schemas check orders-value - --type avro"+registry, exitOK, "is compatible")
	s.expect(orderV2, "schemas register orders-value - --type AVRO --json"+registry, exitOK, `"version": 2`)
	s.expect("", "schemas list"+registry, exitOK, `^SUBJECT.*\norders-value +2 +\d+ +AVRO\n$`)
	s.expect("", "schemas list orders-value"+registry, exitOK, `value +1 .*\n.*value +2 `)
	s.expect("", "schemas get orders-value"+registry, exitOK, `"note"`)
	s.expect("", "schemas get absent"+registry, exitError, "korvet schemas list")

	const berlin, ulm = `{"id":9007199254740993,"city":"Berlin"}`, `{"id":2,"city":"Ulm"}`
	produce := "produce orders --subject orders-value --schema-version 1" + registry
	s.expect(berlin+"\n"+ulm+"\n", produce, exitOK, "produced 2 records")
	s.expect(`{"id":"x","city":"Ulm"}`, produce, exitError, "line 1: the value does not match", `\bid\b`)
	s.expect("plain", "produce orders", exitOK)
	if out := s.expect("", "consume orders -e -d"+registry, exitOK, "offset 2: the value names no registered"); out !=
		berlin+"\n"+ulm+"\nplain\n" {
		t.Errorf("decoded records: %q", out)
	}
	s.prints("consume orders -e -d --search 9007199254740993"+registry, berlin+"\n")
	s.prints("consume orders -e --search 9007199254740993", "")
	raw := s.expect("", "consume orders -e", exitOK)
	if !strings.HasPrefix(raw, "\x00") {
		t.Errorf("without --decode: %q, want the stored bytes", raw)
	}
	s.expect(s.expect("", "consume orders -e -d --json"+registry, exitOK, `"value_decoded":\{"id":2,`),
		"produce copy --format json", exitOK)
	s.prints("consume copy -e", raw)

	s.expect("", "schemas register bad"+file("comma.avsc", "{\n\"type\": \"int\",\n}"), exitError, "line 3 is not valid")
	withCR := strings.ReplaceAll("// A comment.\n"+moneyProto, "\n", "\r")
	s.expect("", "schema register money"+file("money.proto", withCR), exitOK)
	s.expect("", "schemas register prices-value --reference money.proto=money:1"+file("p.proto", priceProto), exitOK)
	s.expect("", "schemas register prices-key"+file("key.json", `{"type":"integer"}`), exitOK)
	const price = `7={"sku":"a","net":{"cents":5}}`
	s.expect(price, "produce prices -K = --subject prices-value --message shop.Price --key-subject prices-key"+registry,
		exitOK)
	s.prints("consume prices -e -d -K ="+registry, price+"\n")

	for _, kind := range []string{`"int"`, `"long"`, `"double"`} {
		s.expect(kind, "schemas register numbers - --type avro"+registry, exitOK)
	}
	s.expect("", "schemas delete numbers --version 3 --version latest --version 1 --json"+registry, exitOK, `\[\s*3,\s*1\s*\]`)
	s.expect("", "schemas delete numbers --permanent"+registry, exitOK)
	s.expect("", "schemas delete money"+registry, exitError, "referenc")
	s.expect("", "schemas delete orders-value --version latest --permanent --json"+registry, exitOK, `\[\s*2\s*\]`)
	s.expect("", "schemas delete orders-value"+registry, exitOK, "Deleted 1 version")
	s.expect("", "schemas delete orders-value"+registry, exitError, "already deleted; --permanent")
	s.prints("consume orders -n 1 -e -d"+registry, berlin+"\n")
	s.expect("", "schemas delete orders-value --permanent"+registry, exitOK, "Deleted 1 version")
	s.expect("", "consume orders -e -d --schema-registry 127.0.0.1:"+freePort(t), exitError, "KORVET_SCHEMA_REGISTRY")
}

func TestRecordsWithoutASchemaIDUseTheirTopicsSubject(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	port := freePort(t)
	s, _ := startShell(t, "--korvet.http.port="+port)
	registry := " --schema-registry 127.0.0.1:" + port
	register := "schemas register prices - --type protobuf --reference money.proto=money:1" + registry
	s.expect(moneyProto, "schemas register money - --type protobuf"+registry, exitOK)
	s.expect(priceProto, register, exitOK)
	s.expect(`"string"`, "schemas register skus - --type avro"+registry, exitOK)

	s.expect("", "topics create shelf -c schema.value.message=Price", exitError, "needs schema.value.subject")
	s.expect("", "topics create shelf -c schema.value.subject=prices -c schema.value.message=Price "+
		"-c schema.key.subject=skus -c schema.validation=both", exitOK)
	const price = `"a"={"sku":"a","net":{"cents":5}}` + "\n"
	s.expect(price, "produce shelf -K = --subject prices --key-subject skus"+registry, exitOK)
	s.expect("text", "produce shelf", exitError, "INVALID_RECORD")
	s.prints("consume shelf -e -K =", "\x02a=\x0a\x01a\x12\x02\x08\x05\n")
	s.prints("consume shelf -e -K = -d --filter value.net.cents==5"+registry, price)

	s.expect("sku\nb\n", "produce shelf --format csv"+registry, exitOK)
	s.prints("consume shelf -e -o 1", "\x0a\x01b\n")

	reused := strings.Replace(priceProto, "sku", "brand", 1)
	s.expect(reused, register, exitError, "topic 'shelf' has records without a schema id")
	s.expect("", "schemas compatibility prices --set none"+registry, exitOK)
	s.expect(reused, register, exitOK)
	s.expect("", "consume shelf -e -d"+registry, exitOK, "in different ways")

	s.expect("", "topics alter shelf -c schema.value.versions=1", exitOK)
	s.expect("", "schemas delete prices --permanent"+registry, exitError, "decodes the records of topic 'shelf'")
	s.prints("consume shelf -e -n 1 -K = -d"+registry, price)

	s.expect("", "topics alter shelf -c schema.value.subject= -c schema.value.message= -c schema.value.versions=", exitOK)
	s.expect("", "consume shelf -e -d"+registry, exitOK, "needs the topic setting schema.value.subject")
}

func TestATopicNamesOnlyASubjectThatItsUserMayRead(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	s, _ := startShell(t, "--korvet.broker.acl.enabled=true", "--korvet.broker.allow-everyone-if-no-acl-found=true")
	s.expect("", "acls add --allow-principal User:owner --topic salaries", exitOK)

	s.expect("", "topics create mine -c schema.value.subject=salaries-value", exitError, "DESCRIBE on topic salaries")
	s.expect("", "topics create mine -c schema.value.subject=public", exitOK)
	s.expect("", "topics alter mine -c schema.key.subject=salaries-key", exitError, "DESCRIBE on topic salaries")
}
