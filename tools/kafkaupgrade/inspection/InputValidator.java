import com.fasterxml.jackson.databind.ObjectMapper;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.server.common.MetadataVersion;
import org.apache.kafka.storage.internals.log.LogConfig;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.TreeMap;

/**
 * Lets the Kafka classes on the class path validate what a node reads when it starts. It starts no node, and knows no
 * rule of its own. input_validator.py describes the requests and responses.
 */
public final class InputValidator {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final String LISTENER_PREFIX = "listener.name.";
    /** Kafka loads these classes only after it has parsed the configs. */
    private static final List<String> PLUGIN_LISTS =
        List.of("authorizer.class.name", "metric.reporters", "kafka.metrics.reporters");

    /** The subject is a config's name, a record's position, or null for the input as a whole. */
    public record Rejection(Object subject, String reason, boolean missingPlugin) {}

    public static void main(String[] arguments) throws Exception {
        var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        // Kafka's log lines could quote a secret.
        System.setOut(new PrintStream(OutputStream.nullOutputStream()));
        System.setErr(System.out);
        var in = new DataInputStream(new BufferedInputStream(System.in, 1 << 16));
        String release = MetadataVersion.LATEST_PRODUCTION.version().split("-")[0];
        out.println(JSON.writeValueAsString(Map.of("release", release)));
        var replay = new Replay();
        for (int kind = in.read(); kind >= 0; kind = in.read()) {
            switch (kind) {
                case 'N' -> out.println(JSON.writeValueAsString(validateNode(readConfigs(in))));
                case 'T' -> out.println(JSON.writeValueAsString(validateTopic(readConfigs(in))));
                case 'B' -> out.println(JSON.writeValueAsString(readBootstrap(readConfigs(in).get("directory"))));
                case 'R' -> replay.take(in.readLong(), in.readNBytes(in.readInt()));
                case 'E' -> {
                    out.println(JSON.writeValueAsString(replay.finish()));
                    replay = new Replay();
                }
                default -> throw new IOException("unknown request " + kind);
            }
        }
    }

    @SuppressWarnings("unchecked")
    private static Map<String, String> readConfigs(DataInputStream in) throws IOException {
        return JSON.readValue(in.readNBytes(in.readInt()), TreeMap.class);
    }

    /** Reads bootstrap.checkpoint, as a node does at every start. */
    private static List<Rejection> readBootstrap(String directory) throws ReflectiveOperationException {
        String readerName = "org.apache.kafka.metadata.bootstrap.BootstrapDirectory";
        try {
            if (isOnClassPath(readerName)) {
                var constructor = Class.forName(readerName).getConstructors()[0];
                // Before 4.0, the second parameter is inter.broker.protocol.version.
                Object reader = constructor.getParameterCount() == 1
                    ? constructor.newInstance(directory)
                    : constructor.newInstance(directory, Optional.empty());
                reader.getClass().getMethod("read").invoke(reader);
            } else {
                BootstrapMetadata.class.getMethod("fromDirectory", Path.class).invoke(null, Path.of(directory));
            }
        } catch (InvocationTargetException error) {
            return List.of(new Rejection(null, describe(error), false));
        }
        return List.of();
    }

    private static List<Rejection> validateTopic(Map<String, String> configs) {
        var rejections = new ArrayList<Rejection>();
        var valid = validateEach(configs, LogConfig.configDefCopy(), rejections);
        if (rejections.isEmpty()) {
            try {
                LogConfig.fromProps(Map.of(), valid);
            } catch (Exception error) {
                rejections.add(new Rejection(null, describe(error), false));
            }
        }
        return rejections;
    }

    private static List<Rejection> validateNode(Map<String, String> configs) {
        var rejections = new ArrayList<Rejection>();
        var valid = validateEach(configs, KafkaConfig.configDef(), rejections);
        // A provider would read the files and the environment of this machine.
        valid.keySet().removeIf(name -> name.toString().startsWith("config.providers"));
        for (String name : PLUGIN_LISTS) {
            for (String className : splitList(valid.getProperty(name, ""))) {
                if (!className.isEmpty() && !isOnClassPath(className)) {
                    rejections.add(new Rejection(name, "Class " + className + " was not found", !isKafkas(className)));
                }
            }
        }
        // An invalid value was left out, and its default could cause a contradiction that the node does not have.
        if (rejections.stream().allMatch(Rejection::missingPlugin)) {
            validateTogether(valid, rejections);
        }
        return rejections;
    }

    /** Returns the valid configs that Kafka defines. It reads no others, and any of those may be a secret. */
    private static Properties validateEach(Map<String, String> configs, ConfigDef all, List<Rejection> rejections) {
        var valid = new Properties();
        configs.forEach((name, text) -> {
            ConfigDef.ConfigKey key = findKey(name, configs, all);
            if (key == null) return;
            String value = key.type == ConfigDef.Type.PASSWORD && !text.isEmpty() ? "[hidden]" : text;
            try {
                new ConfigDef().define(key).parse(Map.of(key.name, value));
                valid.put(name, value);
            } catch (Exception | LinkageError error) {
                boolean isPlugin = key.type == ConfigDef.Type.CLASS && !value.isBlank() && !isKafkas(value.trim());
                rejections.add(new Rejection(name, describe(error), isPlugin));
            }
        });
        return valid;
    }

    /** A node also parses the overrides of its listeners, with or without the name of a SASL mechanism. */
    private static ConfigDef.ConfigKey findKey(String name, Map<String, String> configs, ConfigDef all) {
        if (!name.startsWith(LISTENER_PREFIX)) return all.configKeys().get(name);
        for (String listener : splitList(configs.getOrDefault("listeners", "PLAINTEXT"))) {
            String prefix = LISTENER_PREFIX + listener.split(":", -1)[0].toLowerCase(Locale.ROOT) + ".";
            if (name.startsWith(prefix)) {
                String rest = name.substring(prefix.length());
                return all.configKeys().getOrDefault(rest, all.configKeys().get(rest.substring(rest.indexOf('.') + 1)));
            }
        }
        return null;
    }

    private static void validateTogether(Properties configs, List<Rejection> rejections) {
        try {
            KafkaConfig config = KafkaConfig.fromProps(configs, false);
            parseVoters(config.getList("controller.quorum.voters"));
        } catch (Exception | LinkageError error) {
            String pluginConfig = findMissingPlugin(error, configs);
            rejections.add(new Rejection(pluginConfig, describe(error), pluginConfig != null));
            if (pluginConfig != null) {
                configs.remove(pluginConfig);
                validateTogether(configs, rejections);
            }
        }
    }

    /** A node parses its voters once more, and more strictly, when it joins the quorum. */
    private static void parseVoters(List<String> voters) throws Exception {
        String name = "org.apache.kafka.raft.QuorumConfig";
        Class<?> parser = Class.forName(isOnClassPath(name) ? name : "org.apache.kafka.raft.RaftConfig");
        parser.getMethod("parseVoterConnections", List.class).invoke(null, voters);
    }

    /** The list of assignors with the plugin whose absence caused the error, or null. Some errors have no cause. */
    private static String findMissingPlugin(Throwable error, Properties configs) {
        String reason = describe(error);
        if (!reason.contains("cannot be found")) return null;
        for (String name : configs.stringPropertyNames()) {
            if (!name.endsWith("assignors")) continue;
            for (String entry : splitList(configs.getProperty(name))) {
                if (reason.contains(" " + entry + " ") && !isKafkas(entry)) return name;
            }
        }
        return null;
    }

    private static boolean isKafkas(String className) {
        return className.isEmpty() || className.startsWith("org.apache.kafka.") || className.startsWith("kafka.");
    }

    private static boolean isOnClassPath(String className) {
        try {
            Class.forName(className, false, InputValidator.class.getClassLoader());
            return true;
        } catch (ClassNotFoundException | LinkageError error) {
            return false;
        }
    }

    private static List<String> splitList(String text) {
        return Arrays.stream(text.split(",")).map(String::trim).toList();
    }

    private static String describe(Throwable error) {
        Throwable cause = error instanceof InvocationTargetException ? error.getCause() : error;
        return cause.getMessage() == null ? cause.getClass().getSimpleName() : cause.getMessage();
    }

    /** Replays metadata records as a node's loader does, up to the first that Kafka rejects. */
    private static final class Replay {
        private record Entry(long position, ApiMessage message) {}

        private final MetadataDelta delta = new MetadataDelta.Builder().setImage(MetadataImage.EMPTY).build();
        private final List<Rejection> rejections = new ArrayList<>();
        /** The records of the open transaction, which count only once it ends. */
        private List<Entry> transaction;

        void take(long position, byte[] value) {
            if (!rejections.isEmpty()) return;
            ApiMessage message;
            try {
                var reader = new ByteBufferAccessor(ByteBuffer.wrap(value));
                message = MetadataRecordSerde.INSTANCE.read(reader, value.length).message();
            } catch (RuntimeException error) {
                rejections.add(new Rejection(position, describe(error), false));
                return;
            }
            switch (message.getClass().getSimpleName()) {
                case "BeginTransactionRecord" -> transaction = new ArrayList<>();
                case "AbortTransactionRecord" -> transaction = null;
                case "EndTransactionRecord" -> {
                    if (transaction != null) transaction.forEach(this::replay);
                    transaction = null;
                }
                default -> {
                    if (transaction == null) replay(new Entry(position, message));
                    else transaction.add(new Entry(position, message));
                }
            }
        }

        private void replay(Entry entry) {
            if (!rejections.isEmpty()) return;
            try {
                delta.replay(entry.message());
            } catch (RuntimeException error) {
                String type = entry.message().getClass().getSimpleName();
                // Kafka may quote the record.
                boolean hasSecrets = type.matches(".*(Config|Scram|DelegationToken).*");
                String reason = hasSecrets ? error.getClass().getSimpleName() + " for a " + type : describe(error);
                rejections.add(new Rejection(entry.position(), reason, false));
            }
        }

        List<Rejection> finish() {
            try {
                if (rejections.isEmpty()) delta.apply(MetadataProvenance.EMPTY);
            } catch (RuntimeException error) {
                rejections.add(new Rejection(null, describe(error), false));
            }
            return rejections;
        }
    }
}
