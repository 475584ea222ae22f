import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Copies a topic exactly once, with each of Flink's ways to name transactions. The copies are the topics INPUT-INCREMENTING
 * and INPUT-POOLING, and the consumer group is INPUT.
 *
 * <p>Arguments: BOOTSTRAP INPUT. A system property "flink.NAME" sets Flink's option NAME.
 */
public final class ExactCopy {
    private static final String OPTION_PREFIX = "flink.";

    private ExactCopy() {}

    public static void main(String[] args) throws Exception {
        String bootstrap = args[0];
        String input = args[1];
        StreamExecutionEnvironment job = StreamExecutionEnvironment.getExecutionEnvironment(options());

        KafkaSource<String> source = KafkaSource.<String>builder()
            .setBootstrapServers(bootstrap)
            .setTopics(input)
            .setGroupId(input)
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
        DataStream<String> values = job.fromSource(source, WatermarkStrategy.noWatermarks(), input).uid(input);
        for (TransactionNamingStrategy naming : TransactionNamingStrategy.values()) {
            String output = input + "-" + naming.name();
            values.sinkTo(sink(bootstrap, output, naming)).uid(output);
        }

        job.execute();
    }

    private static Configuration options() {
        Configuration options = new Configuration();
        for (String name : System.getProperties().stringPropertyNames()) {
            if (name.startsWith(OPTION_PREFIX)) {
                options.setString(name.substring(OPTION_PREFIX.length()), System.getProperty(name));
            }
        }
        return options;
    }

    private static KafkaSink<String> sink(String bootstrap, String topic, TransactionNamingStrategy naming) {
        KafkaRecordSerializationSchema<String> records = KafkaRecordSerializationSchema.<String>builder()
            .setTopic(topic)
            .setValueSerializationSchema(new SimpleStringSchema())
            .build();
        return KafkaSink.<String>builder()
            .setBootstrapServers(bootstrap)
            .setRecordSerializer(records)
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix(topic)
            .setTransactionNamingStrategy(naming)
            // Like Kafka, the broker allows at most 15 minutes, and Flink asks for an hour.
            .setProperty("transaction.timeout.ms", "600000")
            .build();
    }
}
