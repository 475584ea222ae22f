import com.fasterxml.jackson.databind.ObjectMapper;
import io.apicurio.registry.utils.converter.avro.AvroData;
import io.debezium.embedded.Connect;
import io.debezium.engine.DebeziumEngine;
import io.debezium.transforms.ExtractNewRecordState;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.EncoderFactory;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.storage.SimpleHeaderConverter;
import org.apache.kafka.connect.transforms.Cast;
import org.apache.kafka.connect.transforms.ReplaceField;
import org.apache.kafka.connect.transforms.Transformation;

/**
 * Capture POSTGRES-PORT BOOTSTRAP REGISTRY-URL [NAME;SETTING=VALUE;...]...: runs Debezium until it is killed, and
 * produces each change event as Avro, as JSON with Connect's schema envelope, and as plain JSON. The topics' names
 * begin with cdc. With further arguments they begin with each NAME, and ExtractNewRecordState flattens their events
 * with its settings. The setting exclude then removes fields, and spec casts them.
 */
public final class Capture {
  private final JsonConverter envelope = converter(true);
  private final JsonConverter plain = converter(false);
  private final AvroData avro = new AvroData(10);
  private final Map<Schema, Integer> ids = new HashMap<>();
  private final SimpleHeaderConverter headers = new SimpleHeaderConverter();
  private final Map<String, List<Transformation<SourceRecord>>> transformations = new HashMap<>();
  private final KafkaProducer<byte[], byte[]> producer;
  private final String registry;

  private Capture(String bootstrap, String registry) {
    this.registry = registry;
    producer = new KafkaProducer<>(
        Map.of("bootstrap.servers", bootstrap), new ByteArraySerializer(), new ByteArraySerializer());
  }

  public static void main(String[] args) {
    boolean flattens = args.length > 3;
    Properties settings = new Properties();
    settings.putAll(Map.of(
        "name", "capture",
        "connector.class", "io.debezium.connector.postgresql.PostgresConnector",
        "offset.storage", "org.apache.kafka.connect.storage.MemoryOffsetBackingStore",
        "database.hostname", "127.0.0.1",
        "database.port", args[0],
        "database.user", "postgres",
        "database.dbname", "postgres",
        "plugin.name", "pgoutput",
        "topic.prefix", "shop",
        "tombstones.on.delete", String.valueOf(flattens))); // a whole delete event alone must remove the row
    Capture capture = new Capture(args[1], args[2]);
    for (int i = 3; i < args.length; i++) {
      capture.addFlattening(args[i].split(";"));
    }
    if (!flattens) {
      capture.transformations.put("cdc", List.of());
    }
    DebeziumEngine.create(Connect.class).using(settings).notifying(event -> capture.send(event.value())).build().run();
  }

  private static JsonConverter converter(boolean schemas) {
    JsonConverter converter = new JsonConverter();
    converter.configure(Map.of("schemas.enable", schemas, "replace.null.with.default", false), false);
    return converter;
  }

  private void addFlattening(String[] words) {
    Map<String, String> settings = new HashMap<>(Map.of("replace.null.with.default", "false"));
    for (int i = 1; i < words.length; i++) {
      String[] setting = words[i].split("=", 2);
      settings.put(setting[0], setting[1]);
    }

    List<Transformation<SourceRecord>> steps = new ArrayList<>();
    steps.add(new ExtractNewRecordState<>());
    if (settings.containsKey("exclude")) {
      steps.add(new ReplaceField.Value<>());
    }
    if (settings.containsKey("spec")) {
      steps.add(new Cast.Value<>());
    }
    steps.forEach(step -> step.configure(settings));
    transformations.put(words[0], steps);
  }

  private void send(SourceRecord original) {
    transformations.forEach((name, steps) -> {
      // A transformation adds its headers to the record that it is given.
      SourceRecord event = original.newRecord(original.topic(), null, original.keySchema(), original.key(),
          original.valueSchema(), original.value(), null, original.headers().duplicate());
      for (Transformation<SourceRecord> step : steps) {
        event = event == null ? null : step.apply(event);
      }
      if (event != null) {
        send(name, event);
      }
    });
  }

  private void send(String name, SourceRecord event) {
    try {
      for (String topic : List.of(name + "_avro", name + "_envelope", name + "_plain")) {
        byte[] key = encode(topic, "key", new SchemaAndValue(event.keySchema(), event.key()));
        byte[] value = encode(topic, "value", new SchemaAndValue(event.valueSchema(), event.value()));
        ProducerRecord<byte[], byte[]> record = new ProducerRecord<>(topic, key, value);
        event.headers().forEach(
            h -> record.headers().add(h.key(), headers.fromConnectHeader("", h.key(), h.schema(), h.value())));
        producer.send(record).get();
      }
    } catch (IOException | InterruptedException | ExecutionException e) {
      throw new IllegalStateException(e);
    }
  }

  private byte[] encode(String topic, String part, SchemaAndValue data) throws IOException, InterruptedException {
    if (topic.endsWith("_avro")) {
      return data.value() == null ? null : toAvro(topic + "-" + part, data);
    }
    JsonConverter converter = topic.endsWith("_plain") ? plain : envelope;
    return converter.fromConnectData("", data.schema(), data.value());
  }

  private byte[] toAvro(String subject, SchemaAndValue data) throws IOException, InterruptedException {
    Schema schema = avro.fromConnectSchema(data.schema());
    if (!ids.containsKey(schema)) {
      ids.put(schema, register(subject, schema));
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(ByteBuffer.allocate(5).put((byte) 0).putInt(ids.get(schema)).array());
    new GenericDatumWriter<>(schema).write(
        avro.fromConnectData(data.schema(), data.value()), EncoderFactory.get().directBinaryEncoder(out, null));
    return out.toByteArray();
  }

  private int register(String subject, Schema schema) throws IOException, InterruptedException {
    ObjectMapper json = new ObjectMapper();
    HttpRequest request = HttpRequest.newBuilder(URI.create(registry + "/subjects/" + subject + "/versions"))
        .header("Content-Type", "application/vnd.schemaregistry.v1+json")
        .POST(HttpRequest.BodyPublishers.ofString(json.writeValueAsString(Map.of("schema", schema.toString()))))
        .build();
    HttpResponse<String> response = HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() != 200) {
      throw new IOException("register schema: " + response.body());
    }
    return json.readTree(response.body()).get("id").asInt();
  }
}
