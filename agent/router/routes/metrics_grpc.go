package routes

import "strconv"

// grpcStatuses are the statuses of gRPC by their number, each with the status of HTTP that google.rpc.Code gives it.
var grpcStatuses = [...]struct {
	name string
	http int
}{
	{"OK", 200}, {"CANCELLED", 499}, {"UNKNOWN", 500}, {"INVALID_ARGUMENT", 400}, {"DEADLINE_EXCEEDED", 504},
	{"NOT_FOUND", 404}, {"ALREADY_EXISTS", 409}, {"PERMISSION_DENIED", 403}, {"RESOURCE_EXHAUSTED", 429},
	{"FAILED_PRECONDITION", 400}, {"ABORTED", 409}, {"OUT_OF_RANGE", 400}, {"UNIMPLEMENTED", 501}, {"INTERNAL", 500},
	{"UNAVAILABLE", 503}, {"DATA_LOSS", 500}, {"UNAUTHENTICATED", 401},
}

// Called counts a call by the value of its grpc-status, and returns the status of HTTP that means the same. A value
// that is missing or not known counts as UNKNOWN.
func (rm *ServiceMetrics) Called(grpcStatus string) (status int) {
	const unknown = 2
	i, err := strconv.Atoi(grpcStatus)
	if err != nil || i < 0 || i >= len(grpcStatuses) {
		i = unknown
	}
	c := rm.statuses[i].Load()
	if c == nil {
		made := rm.calls.WithLabelValues(grpcStatuses[i].name)
		c = &made
		rm.statuses[i].Store(c)
	}
	(*c).Inc()
	return grpcStatuses[i].http
}
