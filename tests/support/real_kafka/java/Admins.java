import org.apache.kafka.clients.admin.Admin;

import java.io.BufferedReader;
import java.io.FileReader;
import java.io.InputStreamReader;
import java.util.Properties;
import java.util.concurrent.ExecutionException;

/**
 * Kafka's own admin client with settings of its users. Each line of standard input has the address of a controller and
 * the path of client properties; the answer is the cluster's id, or the name of the error.
 */
public final class Admins {
    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] words = line.split(" ");
            Properties settings = new Properties();
            try (FileReader file = new FileReader(words[1])) {
                settings.load(file);
            }
            settings.put("bootstrap.controllers", words[0]);
            try (Admin admin = Admin.create(settings)) {
                System.out.println(admin.describeCluster().clusterId().get());
            } catch (ExecutionException error) {
                System.out.println(error.getCause().getClass().getSimpleName());
            }
        }
        System.exit(0);
    }
}
