package shop;

import java.time.Instant;
import java.util.Optional;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Repository;

/** The table of invoices. Outside a transaction, each method holds a connection only for its one statement. */
@Repository
public class Invoices {
    public record EmailState(String number, String recipient, int emailRevision, Instant emailRequestedAt,
            String traceparent, String messageId, String emailStatus, String emailError) {}

    private static final String EMAIL_STATE =
            "number, recipient, email_revision, email_requested_at, traceparent, message_id, email_status, email_error";

    private final JdbcClient jdbc;

    Invoices(JdbcClient jdbc) {
        this.jdbc = jdbc;
    }

    void add(Invoice invoice, String traceparent) {
        jdbc.sql("insert into invoice (number, recipient, pdf, traceparent) values (?, ?, ?, ?)")
                .params(invoice.number(), invoice.recipient(), invoice.pdf(), traceparent).update();
    }

    byte[] pdf(String number) {
        return jdbc.sql("select pdf from invoice where number = ?")
                .param(number).query((row, index) -> row.getBytes("pdf")).single();
    }

    Optional<EmailState> emailState(String number) {
        return jdbc.sql("select " + EMAIL_STATE + " from invoice where number = ?")
                .param(number).query(EmailState.class).optional();
    }

    /**
     * Takes a due email and postpones it, so that it blocks no other, and other instances of the shop skip it. Sending
     * comes before polling.
     */
    Optional<EmailState> claimDueEmail() {
        return jdbc.sql("""
                update invoice set email_due_at = now() + interval '30 seconds'
                where number = (select number from invoice
                                where (email_status = 'PENDING' or message_id is not null) and email_due_at <= now()
                                order by message_id is not null, email_due_at limit 1 for update skip locked)
                returning
                """ + EMAIL_STATE).query(EmailState.class).optional();
    }

    /** Most emails are sent within moments, so the first poll is due soon. A row corrected during the call is kept. */
    void setMessageId(String number, int revision, String messageId) {
        jdbc.sql("""
                update invoice set message_id = ?, email_due_at = now() + interval '2 seconds'
                where number = ? and email_revision = ?
                """).params(messageId, number, revision).update();
    }

    /** Does nothing if the row has been corrected or given another status since it was claimed. */
    void setEmailStatus(EmailState claimed, String status, String error) {
        jdbc.sql("""
                update invoice set email_status = ?, email_error = ?
                where number = ? and email_revision = ? and email_status = ?
                """).params(status, error, claimed.number(), claimed.emailRevision(), claimed.emailStatus()).update();
    }

    /** An outage can keep an email pending for hours. The time between polls grows with its age. */
    void postponePendingPoll(EmailState claimed) {
        jdbc.sql("""
                update invoice
                set email_due_at = now() + greatest(interval '30 seconds', (now() - email_requested_at) / 4)
                where number = ? and message_id = ?
                """).params(claimed.number(), claimed.messageId()).update();
    }

    /** A bounce or a copy can come days later. The time between polls doubles, until the email is three days old. */
    void postponePoll(EmailState claimed) {
        jdbc.sql("""
                update invoice set email_due_at = case when email_requested_at > now() - interval '3 days'
                                                       then now() + (now() - email_requested_at) end
                where number = ? and message_id = ?
                """).params(claimed.number(), claimed.messageId()).update();
    }
}
