import static org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.REPLACE_THREAD;
import static org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.SHUTDOWN_CLIENT;

import java.time.Duration;
import java.util.Arrays;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.state.KeyValueStore;

/**
 * Counts words: lines in, a running count of each word out, through a repartition topic and a store with a changelog.
 * {@code java WordCount HOST:PORT APPLICATION STATE_FOLDER INPUT_TOPIC OUTPUT_TOPIC}; prints its states and ends on SIGTERM.
 * A system property {@code streams.NAME} sets the setting NAME.
 */
public final class WordCount {
    private WordCount() {
    }

    public static void main(String[] args) throws InterruptedException {
        run(topology(args[3], args[4]), settings(args[0], args[1], args[2]));
    }

    static void run(StreamsBuilder topology, Properties settings) throws InterruptedException {
        run(new KafkaStreams(topology.build(), settings));
    }

    static void run(KafkaStreams streams) throws InterruptedException {
        CountDownLatch ended = new CountDownLatch(1);
        streams.setStateListener((now, before) -> {
            System.out.println("state " + now);
            if (now == KafkaStreams.State.ERROR || now == KafkaStreams.State.NOT_RUNNING) {
                ended.countDown();
            }
        });
        streams.setUncaughtExceptionHandler(error -> hasLostItsSubscription(error) ? REPLACE_THREAD : SHUTDOWN_CLIENT);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> streams.close(Duration.ofSeconds(20))));
        streams.start();
        ended.await();
    }

    /**
     * Recognizes a race in the client of streams groups. A thread whose commit was refused unsubscribes and subscribes again. If a
     * heartbeat is fenced in between, the client completes the first step after the second. Any other error ends the application.
     */
    private static boolean hasLostItsSubscription(Throwable error) {
        return error.getCause() instanceof IllegalStateException cause
            && String.valueOf(cause.getMessage()).startsWith("Consumer is not subscribed to any topics");
    }

    static StreamsBuilder topology(String input, String output) {
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream(input, Consumed.with(Serdes.String(), Serdes.String()))
            .flatMapValues(line -> Arrays.asList(line.split(" ")))
            .groupBy((key, word) -> word, Grouped.with("words", Serdes.String(), Serdes.String()))
            .count(Materialized.<String, Long, KeyValueStore<Bytes, byte[]>>as("counts").withKeySerde(Serdes.String()).withValueSerde(Serdes.Long()))
            .toStream()
            .mapValues(Object::toString)
            .to(output, Produced.with(Serdes.String(), Serdes.String()));
        return builder;
    }

    static Properties settings(String bootstrap, String application, String state) {
        Properties p = new Properties();
        p.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, bootstrap);
        p.put(StreamsConfig.APPLICATION_ID_CONFIG, application);
        p.put(StreamsConfig.STATE_DIR_CONFIG, state);
        p.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, System.getProperty("processing.guarantee", StreamsConfig.AT_LEAST_ONCE));
        // Every update of a count is to come out, so that the test sees each exactly once.
        p.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, 0);
        p.put(StreamsConfig.COMMIT_INTERVAL_MS_CONFIG, 100);
        p.put(StreamsConfig.REPARTITION_PURGE_INTERVAL_MS_CONFIG, 100);
        p.put(StreamsConfig.consumerPrefix(ConsumerConfig.AUTO_OFFSET_RESET_CONFIG), "earliest");
        System.getProperties().stringPropertyNames().stream()
            .filter(name -> name.startsWith("streams."))
            .forEach(name -> p.put(name.substring("streams.".length()), System.getProperty(name)));
        if (!p.containsKey(StreamsConfig.GROUP_PROTOCOL_CONFIG)) {
            // An instance that is closed stays a member until its session ends: the next one waits for that.
            p.put(StreamsConfig.consumerPrefix(ConsumerConfig.SESSION_TIMEOUT_MS_CONFIG), 6000);
            p.put(StreamsConfig.consumerPrefix(ConsumerConfig.HEARTBEAT_INTERVAL_MS_CONFIG), 500);
        }
        return p;
    }
}
