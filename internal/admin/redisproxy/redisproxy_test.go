package redisproxy

import "testing"

func TestOnlyLoopbackAddressesAreAccepted(t *testing.T) {
	for address, want := range map[string]bool{
		"127.0.0.1:6380": true, "127.0.0.2:0": true, "[::1]:6380": true, "localhost:6380": true,
		":6380": false, "0.0.0.0:6380": false, "[::]:6380": false, "192.0.2.1:6380": false,
		"localhost.example:6380": false, "6380": false, "127.0.0.1": false,
	} {
		if err := CheckAddress(address); (err == nil) != want {
			t.Errorf("%s: %v", address, err)
		}
	}
}
