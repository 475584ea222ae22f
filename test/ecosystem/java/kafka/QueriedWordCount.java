import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Properties;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyQueryMetadata;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.state.HostInfo;
import org.apache.kafka.streams.state.QueryableStoreTypes;

/**
 * WordCount with interactive queries on its application.server. {@code GET /WORD} returns the port of the instance that
 * counts the word, the ports of its standbys, and the count in this instance's copy of the store.
 */
public final class QueriedWordCount {
    private QueriedWordCount() {
    }

    public static void main(String[] args) throws IOException, InterruptedException {
        Properties settings = WordCount.settings(args[0], args[1], args[2]);
        KafkaStreams streams = new KafkaStreams(WordCount.topology(args[3], args[4]).build(), settings);

        HostInfo self = HostInfo.buildFromEndpoint(settings.getProperty(StreamsConfig.APPLICATION_SERVER_CONFIG));
        HttpServer server = HttpServer.create(new InetSocketAddress(self.host(), self.port()), 0);
        server.createContext("/", exchange -> {
            byte[] body = query(streams, exchange.getRequestURI().getPath().substring(1)).getBytes(StandardCharsets.UTF_8);
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();

        WordCount.run(streams);
        server.stop(0);
    }

    private static String query(KafkaStreams streams, String word) {
        try {
            KeyQueryMetadata where = streams.queryMetadataForKey("counts", word, new StringSerializer());
            Object count = streams
                .store(StoreQueryParameters.fromNameAndType("counts", QueryableStoreTypes.keyValueStore()).enableStaleStores())
                .get(word);
            return where.activeHost().port() + " " + where.standbyHosts().stream().map(HostInfo::port).toList() + " " + count;
        } catch (RuntimeException e) {
            return e.toString();
        }
    }
}
