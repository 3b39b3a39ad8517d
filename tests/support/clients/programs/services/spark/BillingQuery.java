import org.apache.spark.sql.SparkSession;

/** Writes an invoice for each order, in one JVM. Its argument is the directory of its checkpoint. */
public class BillingQuery {
    private static final String BROKERS = "localhost:9092";

    public static void main(String[] arguments) throws Exception {
        SparkSession spark = SparkSession.builder()
            .appName("billing")
            .master("local[1]")
            .config("spark.ui.enabled", false)
            .config("spark.log.level", "WARN")
            .getOrCreate();
        spark.readStream()
            .format("kafka")
            .option("kafka.bootstrap.servers", BROKERS)
            .option("subscribe", "orders")
            .load()
            .selectExpr("key", "concat('invoice for ', cast(value AS string)) AS value")
            .writeStream()
            .format("kafka")
            .option("kafka.bootstrap.servers", BROKERS)
            .option("topic", "invoices")
            .option("checkpointLocation", arguments[0])
            .start()
            .awaitTermination();
    }
}
