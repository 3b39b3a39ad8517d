import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Writes an invoice for each order, in one JVM. Arguments: the directory of its checkpoints, and the guarantee. */
public class BillingJob {
    private static final String BROKERS = "localhost:9092";

    public static void main(String[] arguments) throws Exception {
        KafkaSource<String> orders = KafkaSource.<String>builder()
            .setBootstrapServers(BROKERS)
            .setTopics("orders")
            .setGroupId("billing")
            .setProperty("isolation.level", "read_committed")
            .setStartingOffsets(OffsetsInitializer.earliest())
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
        KafkaSink<String> invoices = KafkaSink.<String>builder()
            .setBootstrapServers(BROKERS)
            .setDeliveryGuarantee(DeliveryGuarantee.valueOf(arguments[1]))
            .setTransactionalIdPrefix("billing")
            .setProperty("transaction.timeout.ms", "600000")
            .setRecordSerializer(KafkaRecordSerializationSchema.builder()
                .setTopic("invoices")
                .setValueSerializationSchema(new SimpleStringSchema())
                .build())
            .build();

        var environment = StreamExecutionEnvironment.createLocalEnvironment(1, configure(Path.of(arguments[0])));
        environment.fromSource(orders, WatermarkStrategy.noWatermarks(), "orders")
            .map(order -> "invoice for " + order)
            .sinkTo(invoices);
        environment.execute("billing");
    }

    private static Configuration configure(Path checkpoints) throws IOException {
        Configuration configuration = new Configuration();
        for (String name : new String[] {"rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"}) {
            configuration.setString(name, "127.0.0.1");
        }
        configuration.setString("execution.checkpointing.interval", "2 s");
        configuration.setString("execution.checkpointing.dir", checkpoints.toUri().toString());
        configuration.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
        findNewestCheckpoint(checkpoints)
            .ifPresent(path -> configuration.setString("execution.state-recovery.path", path.toUri().toString()));
        return configuration;
    }

    private static Optional<Path> findNewestCheckpoint(Path directory) throws IOException {
        try (Stream<Path> paths = Files.walk(directory)) {
            return paths.filter(path -> path.endsWith("_metadata"))
                .max(Comparator.comparingLong(path -> path.toFile().lastModified()))
                .map(Path::getParent);
        }
    }
}
