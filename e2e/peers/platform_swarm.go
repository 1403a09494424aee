package peers

import (
	"net/url"
	"strconv"
	"strings"
	"testing"

	"slipway/e2e/hosts"
)

// swarm is a manager that takes no tasks, and a worker.
type swarm struct {
	manager, worker *Docker
	api             jsonAPI
	image           string // by its ID, or the worker tries to pull it
}

// SwarmPlatform starts Docker Swarm.
func SwarmPlatform(t testing.TB) Platform {
	t.Helper()
	machines := NewMachines(t, "server", "node")
	s := &swarm{manager: machines[0].StartDocker(), worker: machines[1].StartDocker()}
	s.api = s.manager.api("unix", strings.TrimPrefix(s.manager.socket, "unix://"))
	s.worker.Load(imageName, busybox(t))
	s.image = s.worker.Must("image", "inspect", "--format", "{{.Id}}", imageName)
	addr := s.manager.Addr().String()
	s.manager.Must("swarm", "init", "--advertise-addr", addr, "--availability", "drain",
		"--dispatcher-heartbeat", "2m") // for a node that is frozen
	s.worker.Must("swarm", "join", "--token", s.manager.Must("swarm", "join-token", "--quiet", "worker"), addr)
	return s
}

func (s *swarm) Name() string { return "Swarm " + s.worker.Version() }

func (s *swarm) Machines() (server, node *hosts.Host) { return s.manager.Host, s.worker.Host }

// template returns what a task runs. The delay of a restart is 5 s by default.
func (s *swarm) template(command []string, version, restart string) object {
	return object{
		"ContainerSpec": object{"Image": s.image, "Command": command, "Init": true, "Env": []string{"VERSION=" + version}},
		"Resources":     object{"Limits": object{"MemoryBytes": memoryMiB << 20}},
		"RestartPolicy": object{"Condition": restart, "Delay": 0},
	}
}

// spec returns a service. Monitor is 5 s by default, and 0 means the default.
func (s *swarm) spec(service Service, copies int, version string) object {
	return object{
		"Name": service.Name, "TaskTemplate": s.template(service.Command, version, "any"),
		"Mode":         object{"Replicated": object{"Replicas": copies}},
		"UpdateConfig": object{"Parallelism": 1, "Order": "start-first", "Delay": 0, "Monitor": 1},
	}
}

func (s *swarm) Create(service Service) { s.api.post("/services/create", s.spec(service, 0, "")) }

func (s *swarm) Scale(service Service, copies int) { s.Update(service, copies, "") }

// swarmService is what the API says of a service.
type swarmService struct {
	Version      struct{ Index int }
	UpdateStatus struct{ State string }
}

func (s *swarm) service(name string) (now swarmService) {
	s.api.get("/services/"+name, &now)
	return now
}

func (s *swarm) Update(service Service, copies int, version string) {
	index := strconv.Itoa(s.service(service.Name).Version.Index)
	s.api.post("/services/"+service.Name+"/update?version="+index, s.spec(service, copies, version))
}

// states counts the tasks of a service that have a node, by their states.
func (s *swarm) states(name string) map[string]int {
	var tasks []struct {
		NodeID string
		Status struct{ State string }
	}
	s.api.get("/tasks?filters="+url.QueryEscape(`{"service": {"`+name+`": true}}`), &tasks)
	states := map[string]int{}
	for _, task := range tasks {
		if task.NodeID != "" {
			states[task.Status.State]++
		}
	}
	return states
}

func (s *swarm) Settled(service Service, copies int) bool {
	return s.states(service.Name)["running"] == copies && s.service(service.Name).UpdateStatus.State != "updating"
}

func (s *swarm) Placed(service Service) int { return s.states(service.Name)["assigned"] }

func (s *swarm) Batch(command []string, tasks, atOnce int) Batch {
	return Batch{
		Start: func() {
			s.api.post("/services/create", object{
				"Name": "tasks", "TaskTemplate": s.template(command, "", "none"),
				"Mode": object{"ReplicatedJob": object{"TotalCompletions": tasks, "MaxConcurrent": atOnce}},
			})
		},
		Ended: func() (int, int) {
			states := s.states("tasks")
			return states["complete"], states["failed"] + states["rejected"]
		},
	}
}
