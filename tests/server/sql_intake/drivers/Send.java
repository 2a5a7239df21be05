import java.net.URI;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;

/** Sends a request by JDBC, rolls back, sends it again and commits: Send URL JSON. Prints the second ID. */
public class Send {
  public static void main(String[] arguments) throws Exception {
    URI url = URI.create(arguments[0]);
    String[] user = (url.getUserInfo() + ":").split(":", -1);
    String server = "jdbc:postgresql://" + url.getHost() + ":" + url.getPort() + url.getPath();
    try (Connection connection = DriverManager.getConnection(server, user[0], user[1])) {
      connection.setAutoCommit(false);
      PreparedStatement call = connection.prepareStatement("select postrider_intake.send_email(?)");
      call.setString(1, arguments[1]);
      call.executeQuery();
      connection.rollback();
      ResultSet id = call.executeQuery();
      id.next();
      System.out.println(id.getString(1));
      connection.commit();
    }
  }
}
