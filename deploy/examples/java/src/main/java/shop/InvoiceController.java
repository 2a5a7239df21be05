package shop;

import io.micrometer.tracing.Tracer;
import io.micrometer.tracing.propagation.Propagator;
import java.util.HashMap;
import java.util.Map;
import org.springframework.dao.DataIntegrityViolationException;
import org.springframework.http.HttpStatus;
import org.springframework.http.ProblemDetail;
import org.springframework.http.ResponseEntity;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

/** Issues an invoice in either of two ways. An application needs only one of them. */
@RestController
public class InvoiceController {
    private final Invoices invoices;
    private final SqlMailer sqlMailer;
    private final Tracer tracer;
    private final Propagator propagator;

    InvoiceController(Invoices invoices, SqlMailer sqlMailer, Tracer tracer, Propagator propagator) {
        this.invoices = invoices;
        this.sqlMailer = sqlMailer;
        this.tracer = tracer;
        this.propagator = propagator;
    }

    /** By gRPC: the row records that an email is owed, and {@link InvoiceEmails} calls after the commit. */
    @PostMapping("/invoices/by-grpc")
    @Transactional
    public void issueByGrpc(@RequestBody Invoice invoice) {
        invoices.add(invoice, traceparent());
    }

    /** In the transaction: the invoice and its email are committed together, or not at all. */
    @PostMapping("/invoices/by-sql")
    @Transactional
    public void issueBySql(@RequestBody Invoice invoice) {
        invoices.add(invoice, traceparent());
        invoices.setMessageId(invoice.number(), Invoice.FIRST_REVISION, sqlMailer.send(invoice, traceparent()));
    }

    @GetMapping("/invoices/{number}")
    public ResponseEntity<Invoices.EmailState> emailState(@PathVariable String number) {
        return ResponseEntity.of(invoices.emailState(number));
    }

    /** A number is taken, a field is missing, or the SQL function finds the email malformed. */
    @ExceptionHandler
    public ProblemDetail refuse(DataIntegrityViolationException error) {
        String cause = error.getMostSpecificCause().getMessage().lines().findFirst().orElse("");
        return ProblemDetail.forStatusAndDetail(HttpStatus.BAD_REQUEST, cause);
    }

    private String traceparent() {
        Map<String, String> headers = new HashMap<>();
        propagator.inject(tracer.currentTraceContext().context(), headers, Map::put);
        return headers.getOrDefault("traceparent", "");
    }
}
