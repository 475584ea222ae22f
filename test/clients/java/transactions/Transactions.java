import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** {@code java Transactions.java HOST:PORT NAME}: commits, aborts and fences transactions, and prints what a consumer sees. */
public final class Transactions {
    private Transactions() {
    }

    public static void main(String[] args) throws Exception {
        String name = args[1];
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "transactional.id", name, "group.id", name,
            "group.protocol", "consumer", "isolation.level", "read_committed", "auto.offset.reset", "earliest", "enable.auto.commit", false);
        try (var first = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
            var second = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
            var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            first.initTransactions();
            begin(first, name, "committed").commitTransaction();
            begin(first, name, "aborted").abortTransaction();
            begin(first, name, "abandoned");
            second.initTransactions();
            try {
                first.commitTransaction();
            } catch (ProducerFencedException e) {
                System.out.println("fenced");
            }
            begin(second, name, "last").commitTransaction();

            consumer.subscribe(List.of(name));
            for (String value = ""; !value.equals("last");) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    value = record.value();
                    System.out.println(record.offset() + " " + value);
                }
            }
            var partition = new TopicPartition(name, 0);
            second.beginTransaction();
            second.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(1)), consumer.groupMetadata());
            second.commitTransaction();
            second.beginTransaction();
            second.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(7)), consumer.groupMetadata());
            second.abortTransaction();
            System.out.println("offset " + consumer.committed(consumer.assignment()).get(partition).offset());
        }
    }

    private static KafkaProducer<String, String> begin(KafkaProducer<String, String> producer, String topic, String value) throws Exception {
        producer.beginTransaction();
        producer.send(new ProducerRecord<>(topic, 0, null, value)).get();
        return producer;
    }
}
