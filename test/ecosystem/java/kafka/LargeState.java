import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Properties;
import java.util.SplittableRandom;
import java.util.zip.CRC32;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

/**
 * Keeps a large counter for each key, in a store with a tiered changelog. An input value is a command: "add", "delete",
 * or "get", which writes the key's count to the output.
 * {@code java LargeState HOST:PORT APPLICATION STATE_FOLDER INPUT_TOPIC OUTPUT_TOPIC COUNTER_BYTES}
 */
public final class LargeState extends ContextualProcessor<String, String, String, String> {
    private static final String STORE = "counters";

    private final SplittableRandom random = new SplittableRandom();
    private final int counterBytes;

    private LargeState(int counterBytes) {
        this.counterBytes = counterBytes;
    }

    public static void main(String[] args) throws InterruptedException {
        StreamsBuilder builder = new StreamsBuilder();
        builder.addStateStore(
            Stores.keyValueStoreBuilder(Stores.persistentKeyValueStore(STORE), Serdes.String(), Serdes.ByteArray())
                .withLoggingEnabled(Map.of("remote.storage.enable", "true")));
        builder.stream(args[3], Consumed.with(Serdes.String(), Serdes.String()))
            .process(() -> new LargeState(Integer.parseInt(args[5])), STORE)
            .to(args[4], Produced.with(Serdes.String(), Serdes.String()));
        Properties settings = WordCount.settings(args[0], args[1], args[2]);
        settings.put(StreamsConfig.producerPrefix(ProducerConfig.BATCH_SIZE_CONFIG), 256 * 1024);
        // An open transaction must fit in Redis, which is smaller than the producer's default buffer of 32 MiB.
        settings.put(StreamsConfig.producerPrefix(ProducerConfig.BUFFER_MEMORY_CONFIG), 2 * 1024 * 1024);
        settings.put(StreamsConfig.mainConsumerPrefix(ConsumerConfig.MAX_POLL_RECORDS_CONFIG), 100);
        WordCount.run(builder, settings);
    }

    @Override
    public void process(Record<String, String> command) {
        KeyValueStore<String, byte[]> store = context().getStateStore(STORE);
        int count = decode(store.get(command.key()));
        switch (command.value()) {
            case "add" -> store.put(command.key(), encode(count + 1));
            case "delete" -> store.delete(command.key());
            default -> context().forward(command.withValue(Integer.toString(count)));
        }
    }

    /** Returns a checksum, the count, and padding that does not compress. */
    private byte[] encode(int count) {
        byte[] counter = new byte[counterBytes];
        random.nextBytes(counter);
        ByteBuffer.wrap(counter).putInt(Integer.BYTES, count).putInt(0, checksum(counter));
        return counter;
    }

    /** Returns the count: 0 without a counter, and -1 for a damaged one. */
    private static int decode(byte[] counter) {
        if (counter == null) {
            return 0;
        }
        ByteBuffer fields = ByteBuffer.wrap(counter);
        return fields.getInt() == checksum(counter) ? fields.getInt() : -1;
    }

    private static int checksum(byte[] counter) {
        CRC32 crc = new CRC32();
        crc.update(counter, Integer.BYTES, counter.length - Integer.BYTES);
        return (int) crc.getValue();
    }
}
