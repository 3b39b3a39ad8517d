import com.fasterxml.jackson.databind.ObjectMapper;
import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Stores the orders of each poll in one transaction, and then commits their offsets. Its argument is a JDBC URL. */
public class JdbcBilling {
    private static final String UPSERT = "INSERT INTO invoices (order_id) VALUES (?) ON CONFLICT (order_id) DO NOTHING";
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Map<String, Object> CONFIG = Map.of(
        "bootstrap.servers", "localhost:9092",
        "group.id", "billing",
        "auto.offset.reset", "earliest",
        "enable.auto.commit", false,
        "max.poll.records", 5);

    public static void main(String[] arguments) throws IOException, InterruptedException {
        var poolConfig = new HikariConfig();
        poolConfig.setJdbcUrl(arguments[0]);
        poolConfig.setAutoCommit(false);
        var closed = new CompletableFuture<Void>();
        try (var pool = new HikariDataSource(poolConfig);
             var consumer = new KafkaConsumer<>(CONFIG, new StringDeserializer(), new StringDeserializer())) {
            Runtime.getRuntime().addShutdownHook(new Thread(() -> {
                consumer.wakeup();
                closed.join();
            }));
            consumer.subscribe(List.of("orders"));
            while (true) {
                var orders = consumer.poll(Duration.ofSeconds(1));
                if (!orders.isEmpty()) {
                    storeWithRetries(pool, orders);
                    consumer.commitSync();
                }
            }
        } catch (WakeupException shutdown) {
            // The next process reads the uncommitted orders again.
        } finally {
            closed.complete(null);
        }
    }

    private static void storeWithRetries(DataSource pool, ConsumerRecords<String, String> orders)
            throws IOException, InterruptedException {
        while (true) {
            try (var connection = pool.getConnection(); var statement = connection.prepareStatement(UPSERT)) {
                for (var order : orders) {
                    statement.setString(1, JSON.readTree(order.value()).get("id").asText());
                    statement.addBatch();
                }
                statement.executeBatch();
                connection.commit();
                return;
            } catch (SQLException error) {
                System.err.println("cannot store the orders: " + error);
                Thread.sleep(500);
            }
        }
    }
}
