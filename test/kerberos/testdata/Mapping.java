import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.kerberos.KerberosName;
import org.apache.kafka.common.security.kerberos.KerberosShortNamer;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

/** Reads lines with a kind, rules and a name between tabs, and prints Kafka's user for each, or an empty line. */
public class Mapping {
    public static void main(String[] args) {
        var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).lines()
            .map(line -> line.split("\t"))
            .forEach(fields -> out.println(user(fields[0], fields[1], fields[2])));
    }

    @SuppressWarnings("unchecked")
    private static String user(String kind, String rules, String name) {
        try {
            if (kind.equals("ssl")) {
                return SslPrincipalMapper.fromRules(rules).getName(name);
            }
            var list = (List<String>) ConfigDef.parseType("rules", rules, ConfigDef.Type.LIST);
            return KerberosShortNamer.fromUnparsedRules("HOME", list).shortName(KerberosName.parse(name));
        } catch (Exception refused) {
            return "";
        }
    }
}
