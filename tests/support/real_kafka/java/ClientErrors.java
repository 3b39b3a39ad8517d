import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Reads {@code producer|consumer|share-consumer BOOTSTRAP TOPIC} from standard input, uses that client of Kafka's on the
 * topic, and prints the name of the exception that it throws, or {@code none}.
 */
public final class ClientErrors {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    public static void main(String[] args) throws Exception {
        String[] words = new BufferedReader(new InputStreamReader(System.in)).readLine().split(" ");
        try {
            use(words[0], words[1], words[2]);
            System.out.println("none");
        } catch (KafkaException e) {
            System.out.println(e.getClass().getSimpleName());
        }
        // The client is still open, and its threads would keep the process alive.
        System.exit(0);
    }

    private static void use(String client, String bootstrap, String topic) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", topic);
        StringDeserializer deserializer = new StringDeserializer();
        switch (client) {
            case "producer" -> new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer()).partitionsFor(topic);
            case "consumer" -> {
                var consumer = new KafkaConsumer<>(settings, deserializer, deserializer);
                consumer.assign(List.of(new TopicPartition(topic, 1)));
                consumer.poll(TIMEOUT);
            }
            case "share-consumer" -> {
                var consumer = new KafkaShareConsumer<>(settings, deserializer, deserializer);
                consumer.subscribe(List.of(topic));
                consumer.poll(TIMEOUT);
            }
            default -> throw new IllegalArgumentException(client);
        }
    }
}
