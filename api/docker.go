package api

// Restart is the restart policy of a service that runs as under Docker.
type Restart string

// The policies.
const (
	RestartAlways    Restart = "always"
	RestartOnFailure Restart = "on-failure"
	RestartNo        Restart = "no"
)

// Retries reports whether Docker starts a process again that has failed.
func (r Restart) Retries() bool { return r == RestartAlways || r == RestartOnFailure }

// MayEnd reports whether the service has done its work when its copy exits with 0. One that takes requests never has.
func (s *ServiceSpec) MayEnd() bool {
	return (s.Docker == RestartNo || s.Docker == RestartOnFailure) && s.Port.Number == 0 && len(s.Balancers) == 0 &&
		!s.Agent && !s.Health.Command && s.Scale.Max <= 1
}
