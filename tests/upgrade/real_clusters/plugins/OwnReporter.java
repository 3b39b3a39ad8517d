/** A metrics reporter that no release of Kafka has. */
public class OwnReporter extends org.apache.kafka.common.metrics.JmxReporter {}
