package shop;

import com.google.gson.Gson;
import com.google.gson.reflect.TypeToken;
import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.TlsChannelCredentials;
import io.grpc.stub.MetadataUtils;
import io.micrometer.observation.ObservationPredicate;
import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.io.ClassPathResource;
import org.springframework.scheduling.support.ScheduledTaskObservationContext;
import postrider.v1.EmailServiceGrpc;
import postrider.v1.EmailServiceGrpc.EmailServiceBlockingStub;

/** One channel for the whole application. It reconnects and retries by itself. */
@Configuration
public class PostriderConfig {
    @Bean(destroyMethod = "shutdownNow")
    ManagedChannel postrider(@Value("${postrider.address}") String address,
            @Value("${postrider.ca-file}") String caFile) throws IOException {
        ChannelCredentials credentials = credentials(address, caFile);
        String serviceConfig = new ClassPathResource("service-config.json").getContentAsString(StandardCharsets.UTF_8);
        return Grpc.newChannelBuilder(URI.create(address).getAuthority(), credentials)
                .defaultServiceConfig(new Gson().fromJson(serviceConfig, new TypeToken<Map<String, Object>>() {}))
                // A larger request is not retried. The defaults are 1 MiB, and 16 MiB for all calls together.
                .perRpcBufferLimit(40 << 20)
                .retryBufferSize(256 << 20)
                // Without pings, calls keep using the connection to a machine that has vanished.
                .keepAliveTime(30, TimeUnit.SECONDS)
                .build();
    }

    @Bean
    EmailServiceBlockingStub emails(ManagedChannel postrider, @Value("${postrider.api-key}") String apiKey) {
        Metadata headers = new Metadata();
        if (!apiKey.isEmpty()) {
            headers.put(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), "Bearer " + apiKey);
        }
        return EmailServiceGrpc.newBlockingStub(postrider)
                .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));
    }

    /** Spring would start a trace for each run of the job, once a second. Your other jobs keep theirs. */
    @Bean
    ObservationPredicate skipEmailJob() {
        return (_, context) -> !(context instanceof ScheduledTaskObservationContext job
                && job.getTargetClass() == InvoiceEmails.class);
    }

    private static ChannelCredentials credentials(String address, String caFile) throws IOException {
        if (address.startsWith("https://")) {
            return caFile.isEmpty()
                    ? TlsChannelCredentials.create()
                    : TlsChannelCredentials.newBuilder().trustManager(new File(caFile)).build();
        }
        if (address.startsWith("http://")) {
            return InsecureChannelCredentials.create();
        }
        throw new IllegalArgumentException("POSTRIDER_ADDRESS must begin with https:// or http://");
    }
}
