// Package deployed runs korvet as people install it: under systemd, Docker and a kubelet, in a virtual machine whose power
// can be cut. `make test-deployed` builds that guest, names its folder in KORVET_TEST_GUEST, and runs the tests in a
// network namespace. Without the variable, they are skipped.
//
// QEMU emulates the processor, which needs no KVM but a core to itself. Killing QEMU loses the guest's page cache, as a
// power failure does. It does not tear or reorder the writes that have reached the disk.
package deployed
