package shop;

import com.google.protobuf.Any;
import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.rpc.ResourceInfo;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.MetadataUtils;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.stereotype.Service;
import postrider.v1.Attachment;
import postrider.v1.Email;
import postrider.v1.EmailServiceGrpc.EmailServiceBlockingStub;
import postrider.v1.GetStatusRequest;
import postrider.v1.GetStatusResponse;
import postrider.v1.Mailbox;
import postrider.v1.SendEmailRequest;

/** The two calls to Postrider. Each throws a StatusRuntimeException once the library has given up. */
@Service
public class GrpcMailer {
    private static final Logger LOG = LoggerFactory.getLogger(GrpcMailer.class);
    /** It covers all attempts. Set it on each call: on a shared stub, it runs out once and then fails every call. */
    private static final Duration DEADLINE = Duration.ofSeconds(20);

    private final ManagedChannel channel;
    private final EmailServiceBlockingStub emails;

    GrpcMailer(ManagedChannel channel, EmailServiceBlockingStub emails) {
        this.channel = channel;
        this.emails = emails;
    }

    /** Returns the message ID. */
    String send(Invoice invoice, int revision, String traceparent) {
        SendEmailRequest request = SendEmailRequest.newBuilder()
                .setIdempotencyKey(invoice.idempotencyKey(revision))
                .setEmail(Email.newBuilder()
                        .setFrom(Mailbox.newBuilder().setAddress("billing@shop.example").setName("Shop"))
                        .addTo(Mailbox.newBuilder().setAddress(invoice.recipient()))
                        .setSubject("Your invoice " + invoice.number())
                        .setText("It is attached.")
                        .setDocumentType("INVOICE")
                        .addAttachments(Attachment.newBuilder()
                                .setFilename("invoice.pdf")
                                .setContent(ByteString.copyFrom(invoice.pdf()))))
                .build();
        try {
            return stub(traceparent).sendEmail(request).getMessageId();
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.ALREADY_EXISTS) {
                throw e;
            }
            // For example, a release has changed the text since a call whose answer was lost.
            LOG.warn("Invoice {} was accepted earlier with other content, so this is not sent", invoice.number());
            return earlierMessageId(e);
        }
    }

    GetStatusResponse status(String messageId, String traceparent) {
        // The flags 00 mean "not sampled", so Postrider records no span for a poll.
        return stub(traceparent.replaceFirst("..$", "00"))
                .getStatus(GetStatusRequest.newBuilder().setMessageId(messageId).build());
    }

    private EmailServiceBlockingStub stub(String traceparent) {
        // After a long outage, the library would wait up to two minutes before it connects again.
        if (channel.getState(false) == ConnectivityState.TRANSIENT_FAILURE) {
            channel.resetConnectBackoff();
        }
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of("traceparent", Metadata.ASCII_STRING_MARSHALLER), traceparent);
        return emails.withDeadlineAfter(DEADLINE).withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));
    }

    private static String earlierMessageId(StatusRuntimeException error) {
        Any resource = StatusProto.fromThrowable(error).getDetailsList().stream()
                .filter(detail -> detail.is(ResourceInfo.class)).findFirst().orElseThrow(() -> error);
        try {
            return resource.unpack(ResourceInfo.class).getResourceName();
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("Postrider's answer cannot be read", e);
        }
    }
}
