package shop;

import java.util.List;
import java.util.Map;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Service;
import tools.jackson.databind.ObjectMapper;

/** Makes an email part of the current transaction. Postrider need not be running: it reads the request later. */
@Service
public class SqlMailer {
    private final JdbcTemplate jdbc;
    private final ObjectMapper json;

    SqlMailer(JdbcTemplate jdbc, ObjectMapper json) {
        this.jdbc = jdbc;
        this.json = json;
    }

    /** Returns the message ID. A malformed email, such as one with an invalid address, aborts the transaction. */
    String send(Invoice invoice, String traceparent) {
        Map<String, Object> email = Map.of(
                "from", Map.of("address", "billing@shop.example", "name", "Shop"),
                "to", List.of(Map.of("address", invoice.recipient())),
                "subject", "Your invoice " + invoice.number(),
                "text", "It is attached.",
                "documentType", "INVOICE",
                "attachments", List.of(Map.of("filename", "invoice.pdf", "content", invoice.pdf())));
        String key = invoice.idempotencyKey(Invoice.FIRST_REVISION);
        Map<String, Object> request = Map.of("idempotencyKey", key, "traceparent", traceparent, "email", email);
        return jdbc.queryForObject(
                "select postrider_intake.send_email(?)", String.class, json.valueToTree(request).toString());
    }
}
