import java.io.IOException;
import java.io.InputStream;
import java.io.StringReader;
import java.util.Properties;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

/** Writes an invoice for each order, in two stages. Arguments of the form NAME=VALUE add to streams.properties. */
public class OrderRelay {
    public static void main(String[] arguments) throws IOException {
        Properties config = new Properties();
        try (InputStream file = OrderRelay.class.getResourceAsStream("streams.properties")) {
            config.load(file);
        }
        config.load(new StringReader(String.join("\n", arguments)));

        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream("orders")
            .repartition()
            .mapValues(order -> "{\"order\": " + order + "}")
            .to("invoices");

        KafkaStreams streams = new KafkaStreams(builder.build(), config);
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }
}
