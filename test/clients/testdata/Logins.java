import java.io.FileReader;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Logs in with each properties file and produces its client id to the topic "logins". */
public class Logins {
    public static void main(String[] files) throws Exception {
        for (String file : files) {
            var properties = new Properties();
            try (var in = new FileReader(file)) {
                properties.load(in);
            }
            String id = properties.getProperty("client.id");
            try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
                do {
                    producer.send(new ProducerRecord<>("logins", id)).get();
                } while (id.equals("reauthenticate") && !reauthenticated(producer));
            }
        }
    }

    private static boolean reauthenticated(KafkaProducer<?, ?> producer) {
        return producer.metrics().values().stream()
            .anyMatch(m -> m.metricName().name().equals("successful-reauthentication-total") && (double) m.metricValue() > 0);
    }
}
