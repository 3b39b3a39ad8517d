import org.apache.kafka.common.utils.internals.Exit;

import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.util.Arrays;
import java.util.Base64;

import static java.nio.charset.StandardCharsets.UTF_8;

/**
 * Runs one of Kafka's tools for each input line, all in one JVM. A line holds the main class and its arguments; the
 * output line holds the exit code, stdout and stderr. Texts are in Base64, and fields are separated by tabs.
 */
public final class Tools {

    private static Integer exitCode;

    public static void main(String[] args) throws Exception {
        PrintStream results = System.out;
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        ByteArrayOutputStream out = new ByteArrayOutputStream(), err = new ByteArrayOutputStream();
        System.setOut(new PrintStream(out, true, UTF_8));
        System.setErr(new PrintStream(err, true, UTF_8));
        Exit.setExitProcedure((code, message) -> {
            // A tool may catch this error and exit again.
            if (exitCode == null) exitCode = code;
            throw new Error("exit");
        });
        // The argument parser calls System.exit directly. The caller then takes the code from the process.
        Runtime.getRuntime().addShutdownHook(new Thread(() -> results.println("\t" + drain(out) + "\t" + drain(err))));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] fields = Arrays.stream(line.split("\t", -1))
                .map(field -> new String(Base64.getDecoder().decode(field), UTF_8)).toArray(String[]::new);
            exitCode = null;
            try {
                Object arguments = Arrays.copyOfRange(fields, 1, fields.length);
                Class.forName(fields[0]).getMethod("main", String[].class).invoke(null, arguments);
            } catch (InvocationTargetException uncaught) {
                if (exitCode == null) {
                    exitCode = 1;
                    System.err.println(uncaught.getCause());
                }
            }
            results.println((exitCode == null ? 0 : exitCode) + "\t" + drain(out) + "\t" + drain(err));
            results.flush();
        }
    }

    private static String drain(ByteArrayOutputStream stream) {
        String text = Base64.getEncoder().encodeToString(stream.toByteArray());
        stream.reset();
        return text;
    }
}
