package aws

import (
	"context"
	"errors"
	"path"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"slipway/api"
	"slipway/api/managed"
	"slipway/raftstore/state"
	steps "slipway/server/steps/managed"
)

// queues are those of SQS.
type queues struct {
	*account
	api *sqs.Client
}

// attributes are what SQS calls the options of a queue.
var attributes = map[string]string{
	"delaySeconds": "DelaySeconds", "messageRetentionPeriod": "MessageRetentionPeriod",
	"receiveMessageWaitTimeSeconds": "ReceiveMessageWaitTimeSeconds", "visibilityTimeout": "VisibilityTimeout",
}

func attributesOf(r *state.ManagedResource) map[string]string {
	out := map[string]string{}
	for option, name := range attributes {
		if value := r.Options[option]; value != "" {
			out[name] = value
		}
	}
	return out
}

// List implements service.
func (q *queues) List(ctx context.Context) (map[string]steps.Thing, error) {
	all := map[string]steps.Thing{}
	pages := sqs.NewListQueuesPaginator(q.api,
		&sqs.ListQueuesInput{QueueNamePrefix: aws.String(managed.Prefix), MaxResults: aws.Int32(1000)})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}
		for _, url := range page.QueueUrls {
			all[path.Base(url)] = steps.Thing{State: "available", Usable: true, Address: url}
		}
	}
	return all, nil
}

// Create implements service.
func (q *queues) Create(ctx context.Context, r *state.ManagedResource, _ string) error {
	tags := map[string]string{}
	for _, t := range q.tags(r) {
		tags[t[0]] = t[1]
	}
	made, err := q.api.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: &r.ID, Attributes: attributesOf(r), Tags: tags})
	if err != nil {
		return err
	}
	// Asked for one that exists, SQS returns its address, whoever made it.
	has, err := q.api.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: made.QueueUrl})
	if err == nil && has.Tags[tagRack] != q.rack {
		err = api.Errorf(api.CodeConflict, "AWS has another queue with the name %s; remove it there", r.ID)
	}
	return err
}

// Change implements service.
func (q *queues) Change(ctx context.Context, r *state.ManagedResource) error {
	_, err := q.api.SetQueueAttributes(ctx,
		&sqs.SetQueueAttributesInput{QueueUrl: &r.Address, Attributes: attributesOf(r)})
	return err
}

// Delete implements service.
func (q *queues) Delete(ctx context.Context, r *state.ManagedResource) error {
	at, err := q.api.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: &r.ID})
	if err == nil {
		_, err = q.api.DeleteQueue(ctx, &sqs.DeleteQueueInput{QueueUrl: at.QueueUrl})
	}
	if _, gone := errors.AsType[*types.QueueDoesNotExist](err); gone {
		return nil
	}
	return err
}
