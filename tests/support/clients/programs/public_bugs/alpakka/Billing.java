import akka.Done;
import akka.actor.ActorSystem;
import akka.japi.Pair;
import akka.kafka.ConsumerSettings;
import akka.kafka.Subscriptions;
import akka.kafka.javadsl.Consumer;
import akka.stream.ActorMaterializer;
import akka.stream.javadsl.Keep;
import akka.stream.javadsl.Sink;
import com.typesafe.config.ConfigFactory;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Writes an invoice for each order, with one Alpakka Kafka source for each partition. */
public class Billing {
    private static final String BOOTSTRAP_SERVERS = "localhost:9092";
    private static final int MAX_PARTITIONS = 100;

    public static void main(String[] args) {
        // Akka's own shutdown hooks would end the stream before the shutdown hook below has drained the stream.
        ActorSystem system = ActorSystem.create("billing", ConfigFactory
                .parseString("akka.jvm-shutdown-hooks = off,"
                        + "akka.coordinated-shutdown.run-by-jvm-shutdown-hook = off,"
                        + "akka.kafka.consumer.stop-timeout = 2s")
                .withFallback(ConfigFactory.load()));
        KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(
                Map.<String, Object>of("bootstrap.servers", BOOTSTRAP_SERVERS, "acks", "all"),
                new ByteArraySerializer(), new ByteArraySerializer());
        ConsumerSettings<byte[], byte[]> settings = ConsumerSettings
                .create(system, new ByteArrayDeserializer(), new ByteArrayDeserializer())
                .withBootstrapServers(BOOTSTRAP_SERVERS)
                .withGroupId("billing")
                .withProperty("auto.offset.reset", "earliest");

        Pair<Consumer.Control, CompletionStage<Done>> stream = Consumer
                .committablePartitionedSource(settings, Subscriptions.topics("orders"))
                .flatMapMerge(MAX_PARTITIONS, Pair::second)
                .mapAsync(1, order -> writeInvoice(producer, order.record()).thenApply(done -> order.committableOffset()))
                .mapAsync(1, offset -> offset.commitJavadsl())
                .toMat(Sink.ignore(), Keep.both())
                .run(ActorMaterializer.create(system));

        CompletableFuture<Done> completion = stream.second().toCompletableFuture();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            stream.first().stop();
            completion.exceptionally(error -> null).completeOnTimeout(null, 2, TimeUnit.SECONDS).join();
            stream.first().shutdown().toCompletableFuture().completeOnTimeout(null, 4, TimeUnit.SECONDS).join();
            producer.close();
        }));
        try {
            completion.join();
        } catch (RuntimeException error) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    /** Returns a stage that completes when the broker has acknowledged the invoice. */
    private static CompletionStage<Done> writeInvoice(
            KafkaProducer<byte[], byte[]> producer, ConsumerRecord<byte[], byte[]> order) {
        CompletableFuture<Done> acknowledgement = new CompletableFuture<>();
        producer.send(new ProducerRecord<>("invoices", order.key(), order.value()), (metadata, error) -> {
            if (error == null) {
                acknowledgement.complete(Done.getInstance());
            } else {
                acknowledgement.completeExceptionally(error);
            }
        });
        return acknowledgement;
    }
}
