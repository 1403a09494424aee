package api

// DeployStarted is the answer of Deploy. It does not mean success yet: pass App and Build to WaitForDeploy.
type DeployStarted struct {
	App   AppName `json:"app"`
	Build BuildID `json:"build"`
	// Notes say how the source was read, and what you should check.
	Notes []string `json:"notes,omitempty"`
	// Warnings say what makes the deployment's plan destructive, such as data that it will leave behind.
	Warnings []string `json:"warnings,omitempty"`
}

// DeployResult describes a deployment that has succeeded.
type DeployResult struct {
	App        AppName      `json:"app"`
	Release    ReleaseID    `json:"release"`
	Deployment DeploymentID `json:"deployment"`
	// URLs has the address of each service that has one.
	URLs map[ServiceName]string `json:"urls"`
	// Plan says what the deployment has changed.
	Plan *DeploymentPlan `json:"plan,omitempty"`
	// Warnings say which data the deployment has left behind, which images may be out of date, and which changes at AWS
	// are not complete.
	Warnings []string `json:"warnings,omitempty"`
}

// The reasons why WaitForDeploy fails, besides ReasonCancelled and ReasonAWS. The error's Object is the ID of the
// build, proposal or deployment.
const (
	ReasonBuildFailed      Reason = "build_failed"
	ReasonDeploymentFailed Reason = "deployment_failed"
	ReasonRejected         Reason = "rejected"
	// ReasonSuperseded means that a newer change replaced the deployment before it ended.
	ReasonSuperseded Reason = "superseded"
	// ReasonNotDeployed is for a complete build that was not meant to be deployed.
	ReasonNotDeployed Reason = "not_deployed"
	// ReasonAwaitingApproval and ReasonTimeout mean that the deployment may still succeed.
	ReasonAwaitingApproval Reason = "awaiting_approval"
	ReasonTimeout          Reason = "timeout"
)

const (
	// ReasonTooLarge refuses an upload that is over the size limit.
	ReasonTooLarge Reason = "too_large"
	// ReasonAlreadyRun refuses to repeat a command with the same idempotency key.
	ReasonAlreadyRun Reason = "already_run"
)
