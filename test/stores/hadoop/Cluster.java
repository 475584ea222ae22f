import java.io.BufferedReader;
import java.io.File;
import java.io.FileOutputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.util.Arrays;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FsShell;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.MiniDFSCluster;
import org.apache.hadoop.hdfs.MiniDFSNNTopology;
import org.apache.hadoop.hdfs.server.namenode.ha.HATestUtil;
import org.apache.hadoop.hdfs.tools.CryptoAdmin;
import org.apache.hadoop.hdfs.tools.DFSAdmin;
import org.apache.hadoop.hdfs.tools.ECAdmin;
import org.apache.hadoop.util.ToolRunner;

/**
 * Runs HDFS on loopback. The arguments are a directory, the numbers of name nodes and of data nodes, and settings as
 * name=value. It writes the clients' settings into the directory, and prints its URL. Then it runs a command for each line
 * of its input. Each answer ends with the line "done".
 */
public class Cluster {
  public static void main(String[] args) {
    try {
      serve(args);
    } catch (Throwable failure) {
      failure.printStackTrace();
    }
    Runtime.getRuntime().halt(1);
  }

  static void serve(String[] args) throws Exception {
    Configuration conf = new HdfsConfiguration();
    for (String setting : Arrays.copyOfRange(args, 3, args.length)) {
      String[] parts = setting.split("=", 2);
      conf.set(parts[0], parts[1]);
    }

    int nameNodes = Integer.parseInt(args[1]);
    MiniDFSCluster.Builder builder = new MiniDFSCluster.Builder(conf, new File(args[0], "data"));
    if (nameNodes > 1) {
      builder.nnTopology(MiniDFSNNTopology.simpleHATopology(nameNodes));
    }
    MiniDFSCluster cluster = builder.numDataNodes(Integer.parseInt(args[2])).build();

    Configuration client = new Configuration(conf);
    if (nameNodes > 1) {
      cluster.transitionToActive(0);
      HATestUtil.setFailoverConfigurations(cluster, client, "lake");
    }
    cluster.waitActive();
    try (OutputStream out = new FileOutputStream(new File(args[0], "core-site.xml"))) {
      client.writeXml(out);
    }
    System.out.println(client.get("fs.defaultFS") + "\ndone");

    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split(" ");
      run(cluster, client, words[0], Arrays.copyOfRange(words, 1, words.length));
      System.out.println("done");
    }
  }

  static void run(MiniDFSCluster cluster, Configuration client, String command, String[] args) throws Exception {
    int status = 0;
    switch (command) {
      case "dfs" -> status = ToolRunner.run(client, new FsShell(), args);
      case "dfsadmin" -> status = ToolRunner.run(client, new DFSAdmin(), args);
      case "ec" -> status = ToolRunner.run(client, new ECAdmin(client), args);
      case "crypto" -> status = ToolRunner.run(client, new CryptoAdmin(client), args);
      case "activate" -> cluster.transitionToActive(Integer.parseInt(args[0]));
      case "stand-by" -> cluster.transitionToStandby(Integer.parseInt(args[0]));
      case "stop-name-node" -> cluster.shutdownNameNode(Integer.parseInt(args[0]));
      case "stop-data-node" -> cluster.stopDataNode(0);
      default -> throw new IllegalArgumentException(command);
    }
    if (status != 0) {
      throw new IllegalStateException(command + " ended with " + status);
    }
  }
}
