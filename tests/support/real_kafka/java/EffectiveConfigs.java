import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.*;
import javax.net.ssl.SSLEngine;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.network.*;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.security.authenticator.CredentialCache;
import org.apache.kafka.common.security.oauthbearer.internals.secured.ConfigurationUtils;
import org.apache.kafka.common.security.ssl.SslFactory;
import org.apache.kafka.common.utils.Time;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Reads a node's file from each line, as NAME=VALUE separated by tabs, and prints the values in effect in that form.
 * Those of the listener CLIENT come from its channel builder, and are named CLIENT/MECHANISM/NAME.
 */
public class EffectiveConfigs {
    public static void main(String[] arguments) throws Exception {
        Scanner input = new Scanner(System.in);
        while (input.hasNextLine()) {
            Properties file = new Properties();
            for (String setting : input.nextLine().split("\t")) {
                String[] parts = setting.split("=", 2);
                file.put(parts[0], parts[1]);
            }
            KafkaConfig config = KafkaConfig.fromProps(file, false);
            Map<String, Object> values = new TreeMap<>(config.values());
            values.put("log.retention.ms", config.extractLogConfigMap().get("retention.ms"));
            values.put("log.flush.interval.ms", config.extractLogConfigMap().get("flush.ms"));
            values.put("log.dirs", config.logDirs());
            values.put("metadata.log.dir", config.metadataLogDir());
            values.put("inter.broker.listener.name", config.interBrokerListenerName().value());
            addListener(config, values);

            StringJoiner line = new StringJoiner("\t");
            values.forEach((name, value) -> line.add(name + "=" + format(value)));
            System.out.println(line);
        }
    }

    @SuppressWarnings("unchecked")
    static void addListener(KafkaConfig config, Map<String, Object> values) throws Exception {
        SecurityProtocol protocol = config.interBrokerSecurityProtocol();
        try (ChannelBuilder builder = createBuilder(config, protocol)) {
            Map<String, ?> configs = (Map<String, ?>) read(builder, "configs");
            SslFactory factory = (SslFactory) read(builder, "sslFactory");
            ((Map<String, ?>) read(factory, "sslEngineFactoryConfig")).forEach((name, value) -> values.put("CLIENT//" + name, value));
            SSLEngine engine = factory.createSslEngine("localhost", 1);
            values.put("CLIENT//ssl.client.auth", engine.getNeedClientAuth() ? "required" : engine.getWantClientAuth() ? "requested" : "none");
            if (protocol == SecurityProtocol.SSL) {
                return;
            }
            Map<String, ?> handlers = (Map<String, ?>) read(builder, "saslCallbackHandlers");
            Map<String, ?> lifetimes = (Map<String, ?>) read(builder, "connectionsMaxReauthMsByMechanism");
            values.put("CLIENT//sasl.enabled.mechanisms", new TreeSet<>(handlers.keySet()));
            for (String mechanism : handlers.keySet()) {
                String prefix = "CLIENT/" + mechanism + "/";
                values.put(prefix + "sasl.server.callback.handler.class", handlers.get(mechanism).getClass());
                values.put(prefix + "connections.max.reauth.ms", lifetimes.get(mechanism));
                for (String name : configs.keySet()) {
                    if (name.startsWith("sasl.oauthbearer.")) {
                        values.put(prefix + name, new ConfigurationUtils(configs, mechanism).get(name));
                    }
                }
            }
        }
    }

    /** The types of the last two parameters differ between releases. */
    static ChannelBuilder createBuilder(KafkaConfig config, SecurityProtocol protocol) throws Exception {
        Method method = Arrays.stream(ChannelBuilders.class.getMethods())
            .filter(candidate -> candidate.getName().equals("serverChannelBuilder")).findFirst().get();
        Class<?>[] types = method.getParameterTypes();
        Object logContext = types[7].getConstructor().newInstance();
        Object versions = java.lang.reflect.Proxy.newProxyInstance(null, new Class<?>[] {types[8]}, (proxy, called, given) -> null);
        return (ChannelBuilder) method.invoke(
            null, new ListenerName("CLIENT"), false, protocol, config, new CredentialCache(), null, Time.SYSTEM, logContext, versions);
    }

    static Object read(Object owner, String name) throws Exception {
        Field field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field.get(owner);
    }

    static String format(Object value) {
        if (value instanceof scala.collection.Seq) {
            return format(CollectionConverters.asJava((scala.collection.Seq<?>) value));
        }
        if (value instanceof Collection) {
            StringJoiner entries = new StringJoiner(",");
            ((Collection<?>) value).forEach(entry -> entries.add(format(entry)));
            return entries.toString();
        }
        return value instanceof Class ? ((Class<?>) value).getName() : Objects.toString(value, "");
    }
}
