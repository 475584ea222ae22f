package deployed

import (
	"math/rand"
	"strconv"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

// Loading the images takes minutes, so the image and the compose file share a guest.
func TestTheImageAndComposeUnderDocker(t *testing.T) {
	g := startGuest(t)
	g.run("systemctl enable --now docker; docker load --input /payload/docker.tar")

	checkImage(t, g)
	checkCompose(t, g)
}

// startContainer returns when the image's health check has passed.
func (g *guest) startContainer(arguments string) {
	g.run("docker run --detach --name broker -p 9092:9092 -p 8080:8080 " + arguments)
	g.await("docker inspect --format '{{json .State.Health}}' broker | tee /dev/stderr | grep '\"healthy\"'")
}

func (g *guest) stopContainer() {
	g.run("docker stop broker")
	g.expect("docker wait broker", "0")
	g.run("docker rm broker")
}

func checkImage(t *testing.T, g *guest) {
	const confined = "--env KORVET_ALLOW_ANONYMOUS=true --volume data:/var/lib/korvet --volume /backups:/backups " +
		"--read-only --memory 256m --cap-drop ALL korvet"
	g.run("! docker run --rm korvet >/tmp/refusal 2>&1 && grep KORVET_ALLOW_ANONYMOUS=true /tmp/refusal")
	g.run("install -d -o 10001 /backups")
	g.startContainer(confined)
	job := startJob(t, "trips")

	orphan := g.run("docker exec broker sh -c 'sleep infinity >/dev/null 2>&1 & echo $!'")
	g.run("docker exec broker sh -c 'kill " + orphan + "'")
	g.await("docker exec broker test ! -e /proc/" + orphan)

	g.stopContainer()
	g.startContainer(confined)
	g.run("docker exec broker korvet backup create /backups")
	g.stopContainer()
	g.run("docker volume rm data; docker run --rm " + confined + " backup restore /backups")
	g.startContainer(confined)
	continueJob(t, job)
	countOnBroker(t, job)
	g.stopContainer()

	g.startContainer("--init korvet server --ephemeral")
	job = startJob(t, "trips")
	continueJob(t, job)
	g.expect("docker exec broker korvet sql --csv 'SELECT count(*) FROM trips' | tail -1", strconv.Itoa(job.Records))
	g.stopContainer()
}

// checkCompose requires that a full Redis overflows, and that all services return after a power failure.
func checkCompose(t *testing.T, g *guest) {
	const compose = "docker compose --file /payload/deploy/compose.yml "
	g.run("docker tag korvet korvet-korvet; " + compose + "up --wait --no-build --pull never; sync")
	job := startJob(t, "trips")

	// The guest is too slow to fill 512 MB.
	g.run(compose + "exec redis redis-cli config set maxmemory 16mb")
	bulk := &harness.Job{Seeds: job.Seeds, Topic: "bulk", Partitions: 1, Value: incompressible, StallLimit: patience}
	bulk.Create(t)
	bulk.Produce(t, 24<<20)

	cutPowerAfterTraffic(g, job)
	bulk.Verify(t)
	continueJob(t, job, "AWS_ACCESS_KEY_ID=korvet", "AWS_SECRET_ACCESS_KEY=for-local-use-only")
	g.expect("docker run --rm --network korvet_default korvet consume trips -b korvet:19092 --offset 7:8 2>/dev/null", `{"n":7}`)
}

func incompressible(i int) []byte {
	value := make([]byte, 50_000)
	rand.New(rand.NewSource(int64(i))).Read(value)
	return value
}
