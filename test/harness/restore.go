package harness

import "regexp"

// restoreLines matches what a broker logs when it finds Redis older than its own memory or the object store.
var restoreLines = regexp.MustCompile(`.*(went back in time|Redis (is|was) older than|Redis had forgotten|Redis has forgotten a).*`)

// ExpectNoRestore fails the test if the broker has taken Redis for rewound. A failover without loss must not look so.
func (b *Broker) ExpectNoRestore() {
	b.t.Helper()
	for _, line := range restoreLines.FindAllString(b.Logs(), 5) {
		b.t.Errorf("the broker at %s has begun a restore: %s", b.Addr, line)
	}
}
