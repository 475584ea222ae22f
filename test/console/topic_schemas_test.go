package console

import (
	"strconv"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

const citySchema = `{"type":"record","name":"User","fields":[{"name":"city","type":"string"}]}`

func (a api) registerAvro(subject, text string) {
	a.t.Helper()
	a.expect("POST /subjects/"+subject+`/versions {"schema":`+strconv.Quote(text)+`}`, 200)
}

func TestARefusedPermanentDeleteChangesNothingInChromium(t *testing.T) {
	p, a := start(t, harness.Profile{Brokers: 1})
	a.registerAvro("people", citySchema)
	a.expect(`PUT /subjects/people/compatibility {"compatibility":"FULL"}`, 200)
	a.expect(`POST /topics {"topic":"users","configs":{"schema.value.subject":"people"}}`, 200)

	b := openBrowser(t, p.Brokers[0])
	b.visit("/registry/people")
	b.click("button", "Delete")
	b.click("label", "Delete permanently")
	b.submit("#delete", "typed", "people")
	b.see("#delete .error", "decodes the records")
	a.expect("DELETE /subjects/people?permanent=true", 422, "decodes the records")
	const incompatible = `POST /subjects/people/check {"schema":"\"long\""}`
	a.expect(incompatible, 200, `"compatible":false`, `"compatibility":"FULL"`)

	// A permanent delete that succeeds takes the subject's level along, as a soft one does.
	a.expect("DELETE /topics/users", 200)
	a.expect("DELETE /subjects/people?permanent=true", 200, `"versions":[1]`)
	a.expect(incompatible, 200, `"compatible":true`, `"compatibility":"BACKWARD"`)
}

func TestProduceAndLookUpUseTheTopicsSchemasInChromium(t *testing.T) {
	p, a := start(t, harness.Profile{Brokers: 1})
	a.registerAvro("users-key", `"string"`)
	a.registerAvro("people", citySchema)
	a.expect(`POST /topics {"topic":"users","configs":{"cleanup.policy":"compact","schema.value.subject":"people"}}`, 200)

	b := openBrowser(t, p.Brokers[0])
	b.visit("/topics/users/messages")
	b.click("button", "Produce record")
	b.submit("#produce", "key", "alice", "value", `{"city":"Rome"}`)
	b.see("details h3", "Value, schema")
	a.expect("GET /topics/users/messages/0/0/record", 200, `"value":"\bRome"`, `"json":"\"alice\""`)

	b.submit("#lookup", "key", "alice")
	b.see("#status", "The latest committed record")
	b.see("details pre", "Rome")
}

func TestTextKeysAreSoughtWithTheKeySchema(t *testing.T) {
	_, a := start(t, harness.Profile{Brokers: 1})
	for topic, schema := range map[string]string{"names": `"string"`, "numbers": `"long"`, "records": citySchema} {
		a.registerAvro(topic+"-key", schema)
		a.expect(`POST /topics {"topic":"`+topic+`","configs":{"cleanup.policy":"compact"}}`, 200)
	}
	produce := func(topic, key, value string) {
		a.expect("POST /topics/"+topic+`/messages {"key_subject":"`+topic+`-key","key":`+strconv.Quote(key)+`,"value":`+value+`}`, 200)
	}

	produce("names", `"alice"`, `"encoded"`)
	produce("names", `"42"`, `"digits"`)
	a.expect(`POST /topics/names/keys {"keys":["alice","bob","42"]}`, 200, `"encoded"`, "},null,{", `"digits"`)
	a.expect(`POST /topics/names/messages {"key":"alice","value":"exact"}`, 200)
	a.expect("GET /topics/names/keys/alice", 200, `"exact"`)
	produce("names", `"42"`, "null")
	a.expect("GET /topics/names/keys/42", 404, "has no record")

	produce("numbers", "49", `"number"`)
	a.expect(`POST /topics/numbers/messages {"key":"b","value":"the bytes of 49 in Avro"}`, 200)
	a.expect("GET /topics/numbers/keys/49", 200, `"number"`)

	produce("records", `{"city":"Rome"}`, `"record"`)
	a.expect(`POST /topics/records/keys {"keys":["{\"city\": \"Rome\"}"]}`, 200, `"record"`)
	a.expect("GET /topics/records/keys/Rome", 404, "records-key", "does not match")
}

func TestRefusedRecordsGetAPlainMessage(t *testing.T) {
	_, a := start(t, harness.Profile{Brokers: 1})
	a.registerAvro("checked-value", citySchema)
	a.expect(`POST /topics {"topic":"checked","configs":{"schema.validation":"value"}}`, 200)
	a.expect(`POST /topics {"topic":"users","configs":{"cleanup.policy":"compact"}}`, 200)
	a.expect(`POST /topics {"topic":"plain"}`, 200)
	a.expect(`POST /topics/plain/messages {"value":"v"}`, 200)

	a.expect(`POST /topics/users/messages {"value":"v"}`, 400, "needs a key")
	a.expect(`POST /topics/plain/messages/0/0/produce {"topic":"users"}`, 400, "needs a key")
	a.expect(`POST /topics/plain/messages/0/0/produce {"topic":"checked"}`, 400, "validates its records")
	a.expect(`POST /topics/checked/messages {"value":"v"}`, 400, "validates its records")
}
