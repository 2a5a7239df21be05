package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.jayway.jsonpath.JsonPath;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.web.server.LocalServerPort;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import org.springframework.web.client.RestClient;

/** Checks the shop's emails with `postrider dev` on free ports. The program must be on the PATH. */
@SpringBootTest(webEnvironment = SpringBootTest.WebEnvironment.RANDOM_PORT)
class InvoiceEmailTest {
    /** The addresses that `dev` prints, by their names. */
    private static final Map<String, String> PRINTED = new HashMap<>();

    private final RestClient http = RestClient.create();

    @BeforeAll
    static void startPostrider() throws IOException {
        Process dev = new ProcessBuilder("postrider", "dev", "--listen=127.0.0.1:0", "--submission=127.0.0.1:0",
                "--inbox=127.0.0.1:0", "--web=127.0.0.1:0").redirectError(ProcessBuilder.Redirect.INHERIT).start();
        // It stops after the shop, which uses its database.
        SpringApplication.getShutdownHandlers().add(() -> {
            dev.toHandle().destroy();
            dev.onExit().join();
        });
        BufferedReader output = dev.inputReader();
        while (!PRINTED.containsKey("inbox")) {
            String line = output.readLine();
            assertThat(line).as("the output of `postrider dev`").isNotNull();
            String[] words = line.trim().split(" +");
            if (words.length > 1) {
                PRINTED.put(words[0], words[1]);
            }
        }
    }

    @DynamicPropertySource
    static void usePostrider(DynamicPropertyRegistry properties) {
        int databasePort = URI.create(PRINTED.get("SQL")).getPort();
        properties.add("spring.datasource.url", () -> "jdbc:postgresql://127.0.0.1:" + databasePort + "/postrider");
        properties.add("postrider.address", () -> "http://" + PRINTED.get("gRPC"));
    }

    @Test
    void anInvoiceArrivesWithItsPdf(@LocalServerPort int port) {
        http.post().uri("http://127.0.0.1:{port}/invoices/by-grpc", port)
                .body(Map.of("number", "1001", "recipient", "ada@example.org", "pdf", "JVBERi0xLjcK"))
                .retrieve().toBodilessEntity();

        List<Integer> numbers = await().atMost(Duration.ofMinutes(1)).until(
                () -> JsonPath.read(get("inbox?recipient=ada@example.org"), "$[*].number"), found -> !found.isEmpty());
        String email = get("inbox/" + numbers.getFirst());
        assertThat(JsonPath.<String>read(email, "$.subject")).isEqualTo("Your invoice 1001");
        assertThat(JsonPath.<String>read(email, "$.attachments[0].content")).isEqualTo("JVBERi0xLjcK");
    }

    private String get(String path) {
        return http.get().uri(PRINTED.get("inbox") + path).retrieve().body(String.class);
    }
}
