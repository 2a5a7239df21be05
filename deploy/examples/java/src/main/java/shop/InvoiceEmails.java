package shop;

import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Service;
import postrider.v1.EmailResult;
import postrider.v1.GetStatusResponse;
import shop.Invoices.EmailState;

/** Sends each invoice's email, and keeps its result up to date. */
@Service
public class InvoiceEmails {
    private static final Logger LOG = LoggerFactory.getLogger(InvoiceEmails.class);
    /** Less than Postrider's retention.finished. After that it forgets a key, and a call could send a duplicate. */
    private static final Duration MAX_AGE = Duration.ofDays(6);

    private final Invoices invoices;
    private final GrpcMailer mailer;

    InvoiceEmails(Invoices invoices, GrpcMailer mailer) {
        this.invoices = invoices;
        this.mailer = mailer;
    }

    /** Sends the rows without a message ID, and polls the others. It must not be @Transactional. */
    @Scheduled(fixedDelayString = "1s")
    public void advanceDueEmails() {
        // A short run lets the application stop.
        Instant end = Instant.now().plusSeconds(5);
        while (Instant.now().isBefore(end)) {
            Optional<EmailState> due = invoices.claimDueEmail();
            if (due.isEmpty()) {
                return;
            }
            advance(due.get());
        }
    }

    private void advance(EmailState email) {
        try {
            if (email.messageId() != null) {
                storeResult(email, mailer.status(email.messageId(), email.traceparent()));
            } else if (isOld(email)) {
                fail(email, "UNKNOWN", "no call was confirmed in " + MAX_AGE.toDays() + " days");
            } else {
                // The address and the revision come from one read, since a correction changes both.
                Invoice invoice = new Invoice(email.number(), email.recipient(), invoices.pdf(email.number()));
                String messageId = mailer.send(invoice, email.emailRevision(), email.traceparent());
                invoices.setMessageId(email.number(), email.emailRevision(), messageId);
            }
        } catch (StatusRuntimeException e) {
            Code code = e.getStatus().getCode();
            if (code == Code.INVALID_ARGUMENT || code == Code.OUT_OF_RANGE) {
                fail(email, "REFUSED", e.getStatus().getDescription());
            } else if (code == Code.NOT_FOUND && !"PENDING".equals(email.emailStatus())) {
                // Postrider has removed the message, so its last result stands.
                invoices.postponePoll(email);
            } else if (code == Code.NOT_FOUND && isOld(email)) {
                fail(email, "UNKNOWN", e.getStatus().getDescription());
            } else {
                // This includes a wrong API key: the emails leave once it is corrected.
                LOG.warn("The call for invoice {} will be retried: {}", email.number(), e.getMessage());
            }
        }
    }

    private void storeResult(EmailState email, GetStatusResponse message) {
        boolean isPending = message.getResult() == EmailResult.EMAIL_RESULT_PENDING;
        if (isPending && isOld(email)) {
            fail(email, "UNKNOWN", "it is still pending after " + MAX_AGE.toDays() + " days");
            invoices.postponePoll(email);
            return;
        }
        String result = message.getResult().name().replace("EMAIL_RESULT_", "");
        if (!result.equals(email.emailStatus())) {
            switch (message.getResult()) {
                case EMAIL_RESULT_NOT_ARRIVED, EMAIL_RESULT_UNKNOWN ->
                        fail(email, result, "`postrider status %s` shows the cause".formatted(email.messageId()));
                default -> invoices.setEmailStatus(email, result, null);
            }
        }
        if (isPending) {
            invoices.postponePendingPoll(email);
        } else {
            invoices.postponePoll(email);
        }
    }

    private static boolean isOld(EmailState email) {
        return email.emailRequestedAt().plus(MAX_AGE).isBefore(Instant.now());
    }

    private void fail(EmailState email, String status, String error) {
        LOG.error("The email of invoice {} is {}: {}", email.number(), status, error);
        invoices.setEmailStatus(email, status, error);
    }
}
