import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Shows whether a producer keeps the offsets of an aborted transaction. Argument: BOOTSTRAP_SERVER.
 *
 * <p>It needs only kafka-clients and a plaintext Kafka node, so that it can go into a bug report. It leaves a topic
 * and groups with random names.
 */
public class AbortedOffsetsHang {
    /** The write must fail while the offsets are queued, which is a race. */
    private static final int ATTEMPTS = 10;

    public static void main(String[] arguments) throws Exception {
        String topic = UUID.randomUUID().toString();
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", arguments[0]))) {
            NewTopic rejecting = new NewTopic(topic, 2, (short) 1).configs(Map.of("max.message.bytes", "200"));
            admin.createTopics(List.of(rejecting)).all().get();
        }
        for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
            System.out.println(runTransactions(arguments[0], topic, attempt));
        }
    }

    private static String runTransactions(String bootstrapServer, String topic, int attempt) throws Exception {
        String name = topic + attempt;
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", bootstrapServer, "group.id", name, "transactional.id", name,
            "enable.auto.commit", false, "linger.ms", 0, "max.block.ms", 15_000);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
            ConsumerGroupMetadata group = consumer.groupMetadata();
            TopicPartition aborted = new TopicPartition(topic, 0);
            producer.initTransactions();
            producer.beginTransaction();
            try {
                producer.send(new ProducerRecord<>(topic, "too large".repeat(100)));
                Thread.sleep(attempt % 5);
                producer.sendOffsetsToTransaction(Map.of(aborted, new OffsetAndMetadata(5)), group);
                producer.commitTransaction();
            } catch (KafkaException expected) {
                producer.abortTransaction();
            }

            producer.beginTransaction();
            try {
                producer.sendOffsetsToTransaction(Map.of(new TopicPartition(topic, 1), new OffsetAndMetadata(5)), group);
                producer.commitTransaction();
            } catch (TimeoutException error) {
                return "the next transaction hangs";
            } finally {
                producer.close(Duration.ZERO);
            }
            boolean isCommitted = consumer.committed(Set.of(aborted)).get(aborted) != null;
            return isCommitted ? "the aborted offset is committed" : "ok";
        }
    }
}
