import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.TimeWindows;

/**
 * Counts orders by their customer's country, through a foreign-key join, a repartition topic and a window store.
 * {@code java Joins HOST:PORT APPLICATION STATE_FOLDER ORDERS_TOPIC CUSTOMERS_TOPIC OUTPUT_TOPIC}
 */
public final class Joins {
    private Joins() {
    }

    public static void main(String[] args) throws InterruptedException {
        StreamsBuilder builder = new StreamsBuilder();
        KTable<String, String> customerByOrder = builder.table(args[3]);
        KTable<String, String> countryByCustomer = builder.table(args[4]);
        customerByOrder.join(countryByCustomer, customer -> customer, (customer, country) -> country)
            .toStream()
            .groupBy((order, country) -> country)
            .windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofDays(100_000)))
            .count()
            .toStream((window, count) -> window.key())
            .mapValues(Object::toString)
            .to(args[5]);

        Properties settings = WordCount.settings(args[0], args[1], args[2]);
        settings.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        settings.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        WordCount.run(builder, settings);
    }
}
