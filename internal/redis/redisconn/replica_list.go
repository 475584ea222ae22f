package redisconn

import (
	"net"
	"strconv"
	"strings"
)

// maxLagSeconds is the longest silence of a replica that responds. Replicas report once a second.
const maxLagSeconds = 2

// Replica is one replica, as its primary lists it.
type Replica struct {
	Address    string // empty if the provider hides it
	Online     bool   // it has finished its first synchronization
	LagBytes   int64  // of the replication stream, that it has not reported yet
	LagSeconds int    // since its last report
}

// Responding reports whether the replica is online and has reported lately.
func (r Replica) Responding() bool { return r.Online && r.LagSeconds <= maxLagSeconds }

// ListReplicas reads the replicas from a reply to INFO replication.
func ListReplicas(info string) []Replica {
	const maxReplicas = 1000
	connected, _ := strconv.Atoi(InfoField(info, "connected_slaves"))
	offset := InfoNumber(info, "master_repl_offset")
	var list []Replica
	for i := range min(connected, maxReplicas) {
		list = append(list, parseReplica(InfoField(info, "slave"+strconv.Itoa(i)), offset))
	}
	return list
}

// parseReplica reads a line such as ip=10.0.0.2,port=6379,state=online,offset=14,lag=0.
func parseReplica(line string, primaryOffset int64) Replica {
	if line == "" { // a hosted service may count replicas without listing them
		return Replica{Online: true}
	}
	fields := map[string]string{}
	for pair := range strings.SplitSeq(line, ",") {
		name, value, _ := strings.Cut(pair, "=")
		fields[name] = value
	}

	// A client that only fetches a snapshot is briefly online too. Counting it would make every write wait for it.
	port := fields["port"]
	listens := port != "0" && port != unreachablePort
	onlyFetches := !listens && fields["offset"] == "0"
	r := Replica{Online: fields["state"] == "online" && !onlyFetches}
	if port != "" && listens {
		r.Address = net.JoinHostPort(fields["ip"], port)
	}
	r.LagSeconds, _ = strconv.Atoi(fields["lag"])
	offset, _ := strconv.ParseInt(fields["offset"], 10, 64)
	r.LagBytes = max(0, max(0, primaryOffset)-max(0, offset))
	return r
}

// countReplicas returns how many replicas are online, and how many of those respond.
func countReplicas(list []Replica) (online, responding int) {
	for _, r := range list {
		if r.Online {
			online++
		}
		if r.Responding() {
			responding++
		}
	}
	return online, responding
}
