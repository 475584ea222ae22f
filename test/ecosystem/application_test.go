package ecosystem

import (
	"fmt"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/initialized"
)

func TestAnApplicationsSettingsWorkInJavaLibrdkafkaAndPsql(t *testing.T) {
	harness.PostgresClient(t, "psql")
	s := initialized.Start(t, "")
	s.Run("korvet topics create orders stock-eu payroll")
	s.Run("korvet topics create placed --partitions 5")

	// The name needs escapes in each of the three formats.
	const name = `it's "é\`
	s.Run(fmt.Sprintf("korvet users create-app %q --write orders,placed --read 'orders,placed,stock-*' --dir 'my app'", name))
	java := fmt.Sprintf(`tool() { java -Xmx128m -cp %q "org.apache.kafka.tools.$1" "${@:2}" --command-config 'my app/java.properties' `+
		`--bootstrap-server "$(sed -n s/^bootstrap.servers=//p 'my app/java.properties')"; }; `, harness.KafkaClassPath(t))
	const kcat = "kcat -F 'my app/librdkafka.properties' "
	const psql = "source 'my app/psql.sh'; psql -XAt -c "

	s.Run(java + `echo '{"from":"java"}' | tool ConsoleProducer --topic orders --sync`)
	s.Run(`echo '{"from":"kcat"}' | ` + kcat + fmt.Sprintf("-P -t orders -X transactional.id=%q", name+"-1"))

	const both = "{\"from\":\"java\"}\n{\"from\":\"kcat\"}\n"
	s.Expect(java+fmt.Sprintf("tool consumer.ConsoleConsumer --topic orders --from-beginning --max-messages 2 --group %q", name), both)
	s.Expect(kcat+fmt.Sprintf("-G %q -o beginning -c 2 -q orders", name+"-report"), both)
	s.Expect(psql+`'SELECT string_agg("from", $$+$$ ORDER BY 1) FROM orders'`, "java+kcat")

	// CRC32 and murmur2 disagree on most of these keys.
	s.Run("seq 20 | sed 's/$/:{}/' | tee keyed | korvet produce placed -K :")
	s.Run(kcat + "-P -t placed -K : -l keyed")
	s.Expect(kcat+`-C -t placed -e -q -f '%k %p\n' | sort -u | wc -l | sed 's/.*/<&>/'`, "<20>")

	s.Refuse("echo x | "+kcat+"-P -t stock-eu", "uthorization failed")
	s.Refuse(psql+"'SELECT * FROM payroll'", "payroll")
	s.Refuse(fmt.Sprintf("korvet users create-app %q --read payroll --dir again", name), "already exists")
	s.Refuse("ls again", "No such file")
}
