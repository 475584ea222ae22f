import java.util.HashMap;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.OutOfOrderSequenceException;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** {@code java Steps.java HOST:PORT}: runs the steps of package interrupted, and answers each line with "ok" or an error. */
public final class Steps {
    private static final Map<String, KafkaProducer<String, String>> PRODUCERS = new HashMap<>();

    private Steps() {
    }

    public static void main(String[] args) {
        for (var lines = new Scanner(System.in); lines.hasNextLine();) {
            try {
                run(args[0], lines.nextLine().split(" "));
                System.out.println("ok");
            } catch (ProducerFencedException | OutOfOrderSequenceException e) {
                throw e; // Applications give up after these.
            } catch (KafkaException e) {
                System.out.println(e);
            }
        }
    }

    private static void run(String address, String[] words) {
        String name = words[0];
        Map<String, Object> settings = Map.of("bootstrap.servers", address, "transactional.id", name, "group.id", name,
            "transaction.timeout.ms", 600_000, "enable.auto.commit", false);
        var producer = PRODUCERS.computeIfAbsent(name, n -> new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer()));

        switch (words[1]) {
            case "init" -> producer.initTransactions();
            case "begin" -> producer.beginTransaction();
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "send" -> {
                producer.send(new ProducerRecord<>(name, Integer.valueOf(words[2]), null, words[3]));
                producer.flush();
            }
            case "offset" -> {
                try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
                    var offset = new OffsetAndMetadata(Long.parseLong(words[2]));
                    producer.sendOffsetsToTransaction(Map.of(new TopicPartition(name, 0), offset), consumer.groupMetadata());
                }
            }
            default -> throw new IllegalArgumentException(words[1]);
        }
    }
}
