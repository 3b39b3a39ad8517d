import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.config.ConfigDef;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Properties;

/** Each input line holds tab-separated properties. Prints Kafka's resolved "value" in hex, or "error". */
public final class Providers {
    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            Properties properties = new Properties();
            properties.load(new StringReader(line.replace('\t', '\n')));
            try {
                Object value = new AbstractConfig(new ConfigDef(), properties).originals().get("value");
                System.out.println(HexFormat.of().formatHex(value.toString().getBytes(StandardCharsets.UTF_8)));
            } catch (RuntimeException e) {
                System.out.println("error");
            }
        }
    }
}
