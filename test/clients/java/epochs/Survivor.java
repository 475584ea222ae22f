import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Keeps one producer and one consumer, and so their leader epochs, while brokers come and go. For each line of input it
 * produces the words, consumes up to the last one, and prints what it consumed. Arguments: brokers, topic.
 */
public class Survivor {
    public static void main(String[] args) throws Exception {
        Map<String, Object> settings = Map.of(
                "bootstrap.servers", args[0],
                "auto.offset.reset", "earliest",
                "enable.idempotence", "false",
                "metadata.recovery.strategy", "none");
        var partition = new TopicPartition(args[1], 0);

        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
                var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
                var input = new Scanner(System.in)) {
            consumer.assign(List.of(partition));
            while (input.hasNextLine()) {
                String[] words = input.nextLine().split(" ");
                for (String word : words) {
                    producer.send(new ProducerRecord<>(partition.topic(), word)).get();
                }

                var consumed = new ArrayList<String>();
                while (!consumed.contains(words[words.length - 1])) {
                    for (var record : consumer.poll(Duration.ofMillis(100))) {
                        consumed.add(record.value());
                    }
                }
                System.out.println(String.join(" ", consumed));
            }
        }
    }
}
