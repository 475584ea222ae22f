import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * {@code java Queue.java HOST:PORT NAME N}: takes N deliveries as a share consumer, and prints each as value#count. It
 * acknowledges a record as its value says; one that it released or renewed is accepted the next time.
 */
public final class Queue {
    private Queue() {
    }

    public static void main(String[] args) {
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", args[1],
            "share.acknowledgement.mode", "explicit", "share.acquire.mode", "record_limit", "max.poll.records", 3);
        var seen = new TreeSet<String>();
        var deliveries = new ArrayList<String>();
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[1]));
            while (deliveries.size() < Integer.parseInt(args[2])) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    deliveries.add(record.value() + "#" + record.deliveryCount().orElseThrow());
                    boolean first = seen.add(record.partition() + "/" + record.offset());
                    consumer.acknowledge(record, first ? AcknowledgeType.valueOf(record.value()) : AcknowledgeType.ACCEPT);
                }
                consumer.commitSync().values().forEach(error -> error.ifPresent(System.out::println));
            }
        }
        System.out.println(String.join(" ", deliveries.stream().sorted().toList()));
    }
}
