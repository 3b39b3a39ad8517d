import io.confluent.parallelconsumer.ParallelConsumerOptions;
import io.confluent.parallelconsumer.ParallelStreamProcessor;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes an invoice for each order. Orders with different keys are handled in parallel. */
public class ParallelBilling {
    private static final String BROKERS = "localhost:9092";
    private static final Map<String, Object> CONSUMER_CONFIG = Map.of(
        "bootstrap.servers", BROKERS,
        "group.id", "billing",
        "auto.offset.reset", "earliest",
        "enable.auto.commit", false);
    private static final Map<String, Object> PRODUCER_CONFIG = Map.of("bootstrap.servers", BROKERS, "acks", "all");

    public static void main(String[] arguments) {
        var producer = new KafkaProducer<>(PRODUCER_CONFIG, new StringSerializer(), new StringSerializer());
        var options = ParallelConsumerOptions.<String, String>builder()
            .consumer(new KafkaConsumer<>(CONSUMER_CONFIG, new StringDeserializer(), new StringDeserializer()))
            .ordering(ParallelConsumerOptions.ProcessingOrder.KEY)
            .build();
        ParallelStreamProcessor<String, String> processor = ParallelStreamProcessor.createEosStreamProcessor(options);
        Runtime.getRuntime().addShutdownHook(new Thread(processor::close));
        processor.subscribe(List.of("orders"));
        processor.poll(order -> sendInvoice(producer, order));
    }

    /** Throws if the write fails, so that the library retries the order. */
    private static void sendInvoice(Producer<String, String> producer, ConsumerRecord<String, String> order) {
        try {
            producer.send(new ProducerRecord<>("invoices", order.key(), "invoice for " + order.value())).get();
        } catch (ExecutionException | InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }
}
