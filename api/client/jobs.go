package client

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// RunJob creates a job, and does not wait for it.
func (c *Client) RunJob(ctx context.Context, app api.AppName, r api.JobRequest) (api.JobInfo, error) {
	if len(r.AlsoAfter) > 0 {
		if err := c.needLevel(ctx, 16, "wait for several jobs"); err != nil {
			return api.JobInfo{}, err
		}
	}
	return one[api.JobInfo](c.rpc.RunJob(ctx,
		&pb.RunJobRequest{App: string(app), Job: pb.Marshal(r), RequestId: requestID()}))
}

// Jobs lists the jobs of an app, newest first.
func (c *Client) Jobs(ctx context.Context, app api.AppName) ([]api.JobInfo, error) {
	return many[api.JobInfo](c.rpc.ListJobs(ctx, &pb.AppRequest{App: string(app)}))
}

// Job describes a job. As an ID, a name means the newest job that has it.
func (c *Client) Job(ctx context.Context, app api.AppName, id api.JobID) (api.JobInfo, error) {
	return one[api.JobInfo](c.rpc.GetJob(ctx, &pb.GetJobRequest{App: string(app), Id: string(id)}))
}

// progressEvery is how often WaitJob tells of a job.
const progressEvery = 500 * time.Millisecond

// WaitJob returns a job when it has ended, with or without success. Until then it calls see, which may be nil, twice a
// second.
func (c *Client) WaitJob(
	ctx context.Context, app api.AppName, id api.JobID, see func(api.JobInfo),
) (api.JobInfo, error) {
	var j api.JobInfo
	err := Wait{}.Until(ctx, func() (done bool, err error) {
		j, err = one[api.JobInfo](c.rpc.GetJob(ctx,
			&pb.GetJobRequest{App: string(app), Id: string(id), WaitMs: progressEvery.Milliseconds()}))
		if err != nil || j.Status.Ended() {
			return err == nil, err
		}
		id = j.ID
		if see != nil {
			see(j)
		}
		return false, nil
	})
	return j, err
}

// CancelJob stops a job. It ends when its processes have.
func (c *Client) CancelJob(ctx context.Context, app api.AppName, id api.JobID) (api.JobInfo, error) {
	return one[api.JobInfo](c.rpc.CancelJob(ctx,
		&pb.ObjectRequest{App: string(app), Id: string(id), RequestId: requestID()}))
}

// RetryJob gives new tries to the tasks of an ended job that have not succeeded.
func (c *Client) RetryJob(ctx context.Context, app api.AppName, id api.JobID) (api.JobInfo, error) {
	return one[api.JobInfo](c.rpc.RetryJob(ctx,
		&pb.ObjectRequest{App: string(app), Id: string(id), RequestId: requestID()}))
}

// Queues lists the queues of the rack.
func (c *Client) Queues(ctx context.Context) ([]api.QueueInfo, error) {
	return many[api.QueueInfo](c.rpc.ListQueues(ctx, &pb.Empty{}))
}

// PutQueue creates a queue, or replaces all its limits.
func (c *Client) PutQueue(ctx context.Context, q api.Queue) error {
	return done(c.rpc.PutQueue(ctx, &pb.QueueRequest{Queue: pb.Marshal(q), RequestId: requestID()}))
}

// RemoveQueue removes a queue in which no job waits or runs.
func (c *Client) RemoveQueue(ctx context.Context, name api.QueueName) error {
	return done(c.rpc.RemoveQueue(ctx, &pb.QueueRequest{Queue: pb.Marshal(api.Queue{Name: name}), RequestId: requestID()}))
}
