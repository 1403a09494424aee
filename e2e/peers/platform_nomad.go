package peers

import (
	"strings"
	"testing"
	"time"

	"slipway/e2e/hosts"
)

// nomadPlatform is Nomad with its driver for Docker.
type nomadPlatform struct {
	server *Nomad
	node   *Docker
	api    jsonAPI
}

// NomadPlatform starts Nomad.
func NomadPlatform(t testing.TB) Platform {
	t.Helper()
	machines := NewMachines(t, "server", "node")
	node := machines[1].StartDocker()
	node.Load(imageName, busybox(t))
	return &nomadPlatform{machines[0].StartNomad(node), node, machines[0].api("tcp", "127.0.0.1:4646")}
}

func (n *nomadPlatform) Name() string {
	first, _, _ := strings.Cut(n.server.Must("version"), "\n")
	return strings.Replace(first, " v", " ", 1) + ", Docker " + n.node.Version()
}

func (n *nomadPlatform) Machines() (server, node *hosts.Host) { return n.server.Host, n.node.Host }

// register adds a task to a group, and registers a job with it.
func (n *nomadPlatform) register(kind string, s Service, version string, mhz int, group object) {
	group["Name"], group["EphemeralDisk"] = s.Name, object{"SizeMB": 10}
	group["Tasks"] = []object{{
		"Name": s.Name, "Driver": "docker", "Env": object{"VERSION": version},
		"Config":    object{"image": imageName, "command": s.Command[0], "args": s.Command[1:], "init": true},
		"Resources": object{"CPU": mhz, "MemoryMB": memoryMiB},
		"LogConfig": object{"MaxFiles": 2, "MaxFileSizeMB": 1},
	}}
	n.api.post("/v1/jobs", object{"Job": object{"ID": s.Name, "Type": kind, "TaskGroups": []object{group}}})
}

// serviceMHz is what a copy asks for.
const serviceMHz = 100

// service registers a service. By default, a restart waits for 15 s, and a new copy must be healthy for 10 s.
func (n *nomadPlatform) service(s Service, copies int, version string) {
	n.register("service", s, version, serviceMHz, object{
		"Count":         copies,
		"RestartPolicy": object{"Attempts": 10, "Delay": 0, "Interval": time.Minute, "Mode": "delay"},
		"Update":        object{"MaxParallel": 1, "HealthCheck": "task_states", "MinHealthyTime": 0},
	})
}

func (n *nomadPlatform) Create(s Service) { n.service(s, 0, "") }

func (n *nomadPlatform) Scale(s Service, copies int) {
	n.api.post("/v1/job/"+s.Name+"/scale", object{"Count": copies, "Target": object{"Group": s.Name}})
}

func (n *nomadPlatform) Update(s Service, copies int, version string) { n.service(s, copies, version) }

// nomadSummary counts the allocations of a group.
type nomadSummary struct{ Starting, Running, Complete, Failed int }

func (n *nomadPlatform) summary(name string) nomadSummary {
	var job struct{ Summary map[string]nomadSummary }
	n.api.get("/v1/job/"+name+"/summary", &job)
	return job.Summary[name]
}

func (n *nomadPlatform) Settled(s Service, copies int) bool {
	var deployment struct{ Status string }
	n.api.get("/v1/job/"+s.Name+"/deployment", &deployment)
	now := n.summary(s.Name)
	return now.Running == copies && now.Starting == 0 && deployment.Status != "running"
}

func (n *nomadPlatform) Placed(s Service) int { return n.summary(s.Name).Starting }

// Batch limits the tasks by what each asks for: a batch job has no other limit. It leaves room for one copy.
func (n *nomadPlatform) Batch(command []string, tasks, atOnce int) Batch {
	return Batch{
		Start: func() {
			n.register("batch", Service{Name: "tasks", Command: command}, "", (nomadMHz-serviceMHz)/atOnce, object{
				"Count":            tasks,
				"RestartPolicy":    object{"Attempts": 0, "Mode": "fail"},
				"ReschedulePolicy": object{"Attempts": 0, "Unlimited": false},
			})
		},
		Ended: func() (int, int) {
			now := n.summary("tasks")
			return now.Complete, now.Failed
		},
	}
}
