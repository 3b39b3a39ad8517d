import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ApplicationRecoverableException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Copies a topic exactly once. Arguments: BOOTSTRAP_SERVER INPUT OUTPUT GROUP. */
record TransactionalRelay(Consumer<String, String> consumer, Producer<String, String> producer) {
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(200);

    public static void main(String[] arguments) {
        String bootstrapServer = arguments[0];
        String group = arguments[3];
        Map<String, Object> consumerSettings = Map.of(
            "bootstrap.servers", bootstrapServer,
            "group.id", group,
            "auto.offset.reset", "earliest",
            "enable.auto.commit", false,
            "isolation.level", "read_committed",
            "max.poll.records", 5);
        Map<String, Object> producerSettings = Map.of("bootstrap.servers", bootstrapServer, "transactional.id", group);
        try (var consumer = new KafkaConsumer<>(consumerSettings, new StringDeserializer(), new StringDeserializer());
             var producer = new KafkaProducer<>(producerSettings, new StringSerializer(), new StringSerializer())) {
            new TransactionalRelay(consumer, producer).copy(arguments[1], arguments[2]);
        }
    }

    private void copy(String inputTopic, String outputTopic) {
        // This comes first, because it ends the open transaction of an earlier run, which blocks reading the offsets.
        producer.initTransactions();
        Map<TopicPartition, Long> endOffsets = readEndOffsets(inputTopic);
        consumer.subscribe(List.of(inputTopic));
        while (!hasCommitted(endOffsets)) {
            ConsumerRecords<String, String> batch = consumer.poll(POLL_TIMEOUT);
            if (!batch.isEmpty()) {
                copyInTransaction(batch, outputTopic);
            }
        }
    }

    private void copyInTransaction(ConsumerRecords<String, String> batch, String outputTopic) {
        producer.beginTransaction();
        try {
            batch.forEach(input -> producer.send(new ProducerRecord<>(outputTopic, input.key(), input.value())));
            producer.sendOffsetsToTransaction(batch.nextOffsets(), consumer.groupMetadata());
            producer.commitTransaction();
        } catch (ApplicationRecoverableException | TimeoutException error) {
            // The producer is fenced or the outcome is unknown, so only a new producer can end the transaction.
            throw error;
        } catch (KafkaException error) {
            producer.abortTransaction();
            rewindToCommittedOffsets();
        }
    }

    private Map<TopicPartition, Long> readEndOffsets(String topic) {
        List<TopicPartition> partitions = consumer.partitionsFor(topic).stream()
            .map(info -> new TopicPartition(topic, info.partition()))
            .toList();
        if (partitions.isEmpty()) {
            throw new IllegalArgumentException("topic " + topic + " does not exist");
        }
        return consumer.endOffsets(partitions);
    }

    private boolean hasCommitted(Map<TopicPartition, Long> endOffsets) {
        var committed = consumer.committed(endOffsets.keySet());
        return endOffsets.entrySet().stream().allMatch(end -> getOffset(committed.get(end.getKey())) >= end.getValue());
    }

    private void rewindToCommittedOffsets() {
        var committed = consumer.committed(consumer.assignment());
        consumer.assignment().forEach(partition -> consumer.seek(partition, getOffset(committed.get(partition))));
    }

    private static long getOffset(OffsetAndMetadata committed) {
        return committed == null ? 0 : committed.offset();
    }
}
