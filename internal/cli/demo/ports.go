package demo

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
)

const loopback = "127.0.0.1"

// chooseAddresses returns free addresses for each machine's listeners.
func chooseAddresses(o MachineOptions) (kafka, http, peer []string, err error) {
	var held heldPorts
	defer held.release()
	kafka, err = held.take(o.KafkaPort, o.Count)
	if err != nil {
		return nil, nil, nil, fmt.Errorf("%w: the machines need %d ports from --kafka-port on", err, o.Count)
	}
	http, err = held.take(o.HTTPPort, o.Count)
	if err != nil {
		return nil, nil, nil, fmt.Errorf("%w: the machines need %d ports from --http-port on", err, o.Count)
	}
	peer, err = held.take(0, o.Count)
	return kafka, http, peer, err
}

// heldPorts keeps the chosen ports open, so that none is chosen twice.
type heldPorts struct{ listeners []net.Listener }

// take returns the addresses of consecutive ports, or of any free ones if first is 0.
func (h *heldPorts) take(first, count int) (addresses []string, _ error) {
	for i := range count {
		var l net.Listener
		var err error
		if first == 0 {
			l, err = listenAnywhere()
		} else {
			l, err = listen(first + i)
		}
		if err != nil {
			return nil, err
		}
		h.listeners = append(h.listeners, l)
		addresses = append(addresses, l.Addr().String())
	}
	return addresses, nil
}

func (h *heldPorts) release() {
	for _, l := range h.listeners {
		_ = l.Close()
	}
}

// IsFree reports whether the demo could open a port now.
func IsFree(port int) bool {
	l, err := listen(port)
	return err == nil && l.Close() == nil
}

func listen(port int) (net.Listener, error) {
	return net.Listen("tcp", net.JoinHostPort(loopback, strconv.Itoa(port)))
}

// listenAnywhere stays below the ports that the kernel hands out, which a connection could take while a machine is down.
func listenAnywhere() (net.Listener, error) {
	const first, count = 20_000, 12_000
	for range 100 {
		if l, err := listen(first + rand.IntN(count)); err == nil {
			return l, nil
		}
	}
	return nil, errors.New("find a free port: all that were tried are in use")
}
