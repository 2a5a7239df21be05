// Sends the invoice with Jakarta Mail. `clients.rs` describes the environment.

import jakarta.mail.Message.RecipientType;
import jakarta.mail.Session;
import jakarta.mail.Transport;
import jakarta.mail.internet.InternetAddress;
import jakarta.mail.internet.MimeBodyPart;
import jakarta.mail.internet.MimeMessage;
import jakarta.mail.internet.MimeMultipart;
import java.io.FileInputStream;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.Properties;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

public class WithJakartaMail {
    public static void main(String[] arguments) throws Exception {
        trust(System.getenv("SSL_CERT_FILE"));
        var settings = new Properties();
        settings.put("mail.smtp.host", "localhost");
        settings.put("mail.smtp.port", System.getenv("PORT"));
        settings.put("mail.smtp.starttls.enable", System.getenv("SECURITY").equals("starttls"));
        settings.put("mail.smtp.ssl.enable", System.getenv("SECURITY").equals("implicit"));
        settings.put("mail.smtp.ssl.checkserveridentity", true);
        Transport.send(invoice(Session.getInstance(settings)), "shop", System.getenv("POSTRIDER_API_KEY"));
    }

    static MimeMessage invoice(Session session) throws Exception {
        MimeBodyPart text = new MimeBodyPart(), html = new MimeBodyPart();
        MimeBodyPart bodies = new MimeBodyPart(), file = new MimeBodyPart();
        text.setText(System.getenv("TEXT"), "UTF-8");
        html.setText(System.getenv("HTML"), "UTF-8", "html");
        bodies.setContent(new MimeMultipart("alternative", text, html));
        // Its type is application/octet-stream, since Jakarta Activation does not know PDF.
        file.attachFile("invoice.pdf");

        var message = new MimeMessage(session);
        message.setFrom(new InternetAddress("shop@shop.example", "B\u00fccher & Co", "UTF-8"));
        message.setRecipients(RecipientType.TO, "ada@example.com");
        message.setRecipients(RecipientType.CC, "anna@example.com");
        message.setRecipients(RecipientType.BCC, "archive@shop.example");
        message.setSubject(System.getenv("SUBJECT"), "UTF-8");
        message.setContent(new MimeMultipart(bodies, file));
        return message;
    }

    static void trust(String file) throws Exception {
        var store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null);
        var certificate = CertificateFactory.getInstance("X.509").generateCertificate(new FileInputStream(file));
        store.setCertificateEntry("server", certificate);
        var managers = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        managers.init(store);
        var context = SSLContext.getInstance("TLS");
        context.init(null, managers.getTrustManagers(), null);
        SSLContext.setDefault(context);
    }
}
