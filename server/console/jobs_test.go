package console

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

func (f *fakeRack) failedJob() api.JobInfo {
	return api.JobInfo{ID: "JRESIZEAAAA", JobSpec: api.JobSpec{Name: "resize", Tasks: 10}, Status: api.JobFailed,
		Cause: "1 of 10 tasks failed", Created: f.ago(time.Hour), Succeeded: 9, Failed: 1,
		Failures: []api.TaskFailure{{Task: 7, Try: 1, Message: "exited with <b>3</b>"}}}
}

func (f *fakeRack) ListJobs(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	return pb.Docs([]api.JobInfo{f.failedJob()}), nil
}

func (f *fakeRack) GetJob(context.Context, *pb.GetJobRequest) (*pb.Document, error) {
	return pb.Doc(f.failedJob()), nil
}

func (f *fakeRack) CancelJob(context.Context, *pb.ObjectRequest) (*pb.Document, error) {
	return pb.Doc(f.failedJob()), nil
}

func (f *fakeRack) RetryJob(context.Context, *pb.ObjectRequest) (*pb.Document, error) {
	return pb.Doc(f.failedJob()), nil
}
