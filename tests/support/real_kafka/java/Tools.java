import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.Base64;

import static java.nio.charset.StandardCharsets.UTF_8;

/**
 * Runs one of Kafka's tools for each input line, all in one JVM. A line holds the main class and its arguments; the
 * output line holds the exit code, stdout and stderr. Texts are in Base64, and fields are separated by tabs.
 * An empty exit code means that the JVM exits, with the tool's code.
 */
public final class Tools {

    private static final long THREAD_END_MS = 1000;
    private static final ByteArrayOutputStream OUT = new ByteArrayOutputStream(), ERR = new ByteArrayOutputStream();

    /** The result of the current tool, or null while it runs. */
    private static volatile Result result;

    private record Result(int exitCode, String output) {}

    public static void main(String[] args) throws Exception {
        PrintStream results = System.out;
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        System.setIn(InputStream.nullInputStream());
        System.setOut(new PrintStream(OUT, true, UTF_8));
        System.setErr(new PrintStream(ERR, true, UTF_8));
        interceptExit();
        // The argument parser calls System.exit directly.
        Runtime.getRuntime().addShutdownHook(new Thread(() -> results.println("\t" + end(0).output())));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] fields = Arrays.stream(line.split("\t", -1))
                .map(field -> new String(Base64.getDecoder().decode(field), UTF_8)).toArray(String[]::new);
            run(fields[0], Arrays.copyOfRange(fields, 1, fields.length));
            // A client that the tool has left open must end with the tool, or it would keep sending requests.
            if (hasOpenClient()) System.exit(result.exitCode());
            results.println(result.exitCode() + "\t" + result.output());
            results.flush();
        }
    }

    private static void run(String mainClass, Object arguments) throws ReflectiveOperationException {
        result = null;
        OUT.reset();
        ERR.reset();
        try {
            Class.forName(mainClass).getMethod("main", String[].class).invoke(null, arguments);
            end(0);
        } catch (InvocationTargetException uncaught) {
            System.err.print("Exception in thread \"main\" ");
            uncaught.getCause().printStackTrace();
            end(1);
        }
    }

    /** Only the first end counts, since a tool may catch the error that stands in for its exit. */
    private static synchronized Result end(int exitCode) {
        if (result == null) result = new Result(exitCode, encode(OUT) + "\t" + encode(ERR));
        return result;
    }

    /** Uses reflection, since the package of Kafka's class Exit differs between releases. */
    private static void interceptExit() throws ReflectiveOperationException {
        Class<?> exit;
        try {
            exit = Class.forName("org.apache.kafka.common.utils.internals.Exit");
        } catch (ClassNotFoundException earlierRelease) {
            exit = Class.forName("org.apache.kafka.common.utils.Exit");
        }
        Class<?> procedure = Class.forName(exit.getName() + "$Procedure");
        Object ending = Proxy.newProxyInstance(exit.getClassLoader(), new Class<?>[] {procedure}, (proxy, method, values) -> {
            end((Integer) values[0]);
            throw new Error("exit");
        });
        exit.getMethod("setExitProcedure", procedure).invoke(null, ending);
    }

    private static boolean hasOpenClient() throws InterruptedException {
        for (Thread thread : Thread.getAllStackTraces().keySet()) {
            if (!thread.getName().startsWith("kafka-")) continue;
            thread.join(THREAD_END_MS);
            if (thread.isAlive()) return true;
        }
        return false;
    }

    private static String encode(ByteArrayOutputStream stream) {
        return Base64.getEncoder().encodeToString(stream.toByteArray());
    }
}
