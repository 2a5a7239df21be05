package shop;

import com.google.protobuf.Any;
import google.rpc.ErrorDetails.ErrorInfo;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import postrider.v1.EmailServiceGrpc.EmailServiceBlockingStub;
import postrider.v1.GetStatusRequest;
import postrider.v1.GetStatusResponse;
import postrider.v1.Status;
import postrider.v1.WatchStatusRequest;

/** Follows a message until it is sent, and reads a refusal: Follow MESSAGE_ID */
public class Follow {
    public static void main(String[] args) throws Exception {
        PostriderConfig config = new PostriderConfig();
        ManagedChannel channel = config.postrider();
        try {
            follow(config.emails(channel), args[0]);
        } finally {
            channel.shutdownNow();
        }
    }

    private static void follow(EmailServiceBlockingStub emails, String id) throws Exception {
        Status last = Status.STATUS_UNSPECIFIED;
        var changes = emails.watchStatus(WatchStatusRequest.newBuilder().setMessageId(id).build());
        while (changes.hasNext()) {
            last = changes.next().getMessage().getStatus();
        }
        GetStatusResponse told = emails.getStatus(GetStatusRequest.newBuilder().setMessageId(id).build());
        System.out.println(last + " " + told.getStatus() + " " + told.getDocumentType());

        try {
            emails.getStatus(GetStatusRequest.newBuilder().setMessageId("4711").build());
        } catch (StatusRuntimeException e) {
            System.out.println(e.getStatus().getCode() + " " + reason(e));
        }
    }

    private static String reason(StatusRuntimeException e) throws Exception {
        for (Any detail : StatusProto.fromThrowable(e).getDetailsList()) {
            if (detail.is(ErrorInfo.class)) {
                return detail.unpack(ErrorInfo.class).getReason();
            }
        }
        return "without a reason";
    }
}
