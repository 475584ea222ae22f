import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.Statement;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hive.metastore.HiveMetaStore;
import org.apache.hadoop.hive.metastore.IHMSHandler;
import org.apache.hadoop.hive.metastore.RetryingHMSHandler;
import org.apache.hadoop.hive.metastore.TSetIpAddressProcessor;
import org.apache.hadoop.hive.metastore.conf.MetastoreConf;
import org.apache.thrift.server.TThreadPoolServer;
import org.apache.thrift.transport.TServerSocket;

/**
 * Runs a Hive metastore with its distribution's settings, and with a Derby database in the working directory. Hive's own
 * main class cannot listen on loopback alone. The argument is the script that creates the database's tables. It prints
 * its URL, and then the line "done".
 */
public class Metastore {
  public static void main(String[] args) {
    try {
      serve(Path.of(args[0]));
    } catch (Throwable failure) {
      failure.printStackTrace();
    }
    Runtime.getRuntime().halt(1);
  }

  static void serve(Path script) throws Exception {
    Configuration conf = MetastoreConf.newMetastoreConf();
    MetastoreConf.setVar(conf, MetastoreConf.ConfVars.WAREHOUSE, Path.of("warehouse").toUri().toString());
    createTables(MetastoreConf.getVar(conf, MetastoreConf.ConfVars.CONNECT_URL_KEY), script);

    IHMSHandler handler = RetryingHMSHandler.getProxy(conf, new HiveMetaStore.HMSHandler("test", conf, false), false);
    TServerSocket socket = new TServerSocket(new InetSocketAddress("127.0.0.1", 0));
    System.out.println("thrift://127.0.0.1:" + socket.getServerSocket().getLocalPort() + "\ndone");
    new TThreadPoolServer(new TThreadPoolServer.Args(socket).processor(new TSetIpAddressProcessor<>(handler))).serve();
  }

  static void createTables(String url, Path script) throws Exception {
    Class.forName("org.apache.derby.jdbc.EmbeddedDriver");
    try (Connection database = DriverManager.getConnection(url); Statement statement = database.createStatement()) {
      for (String sql : Files.readString(script).replaceAll("--.*", "").split(";")) {
        if (!sql.isBlank()) {
          statement.execute(sql);
        }
      }
    }
  }
}
