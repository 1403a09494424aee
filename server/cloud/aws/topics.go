package aws

import (
	"context"
	"encoding/json"
	"maps"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"slipway/api"
	"slipway/api/managed"
	"slipway/raftstore/state"
	steps "slipway/server/steps/managed"
)

// topics are those of SNS. A topic can send its messages to a queue.
type topics struct {
	*account
	api    *sns.Client
	queues *sqs.Client
}

// List implements service.
func (t *topics) List(ctx context.Context) (map[string]steps.Thing, error) {
	all := map[string]steps.Thing{}
	pages := sns.NewListTopicsPaginator(t.api, &sns.ListTopicsInput{})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}
		for _, topic := range page.Topics {
			if id := nameIn(topic.TopicArn); strings.HasPrefix(id, managed.Prefix) {
				all[id] = steps.Thing{State: "available", Usable: true, Address: *topic.TopicArn}
			}
		}
	}
	return all, nil
}

// nameIn returns the name at the end of an ARN.
func nameIn(arn *string) string {
	text := aws.ToString(arn)
	return text[strings.LastIndexByte(text, ':')+1:]
}

// Create implements service. SNS refuses a name that exists with other tags, so a topic that it returns is ours.
func (t *topics) Create(ctx context.Context, r *state.ManagedResource, _ string) error {
	in := &sns.CreateTopicInput{Name: &r.ID}
	for _, tag := range t.tags(r) {
		in.Tags = append(in.Tags, types.Tag{Key: aws.String(tag[0]), Value: aws.String(tag[1])})
	}
	made, err := t.api.CreateTopic(ctx, in)
	if err != nil {
		return err
	}
	return t.subscribe(ctx, r, *made.TopicArn)
}

// Change implements service.
func (t *topics) Change(ctx context.Context, r *state.ManagedResource) error {
	return t.subscribe(ctx, r, r.Address)
}

// Delete implements service. The subscriptions end with the topic.
func (t *topics) Delete(ctx context.Context, r *state.ManagedResource) error {
	all, err := t.List(ctx)
	if topic, exists := all[r.ID]; err == nil && exists {
		_, err = t.api.DeleteTopic(ctx, &sns.DeleteTopicInput{TopicArn: &topic.Address})
	}
	return err
}

// subscribe makes a topic send to the queue of its options. Earlier subscriptions stay: AWS cannot limit the right to
// end them to what belongs to the rack.
func (t *topics) subscribe(ctx context.Context, r *state.ManagedResource, topic string) error {
	name := r.Options["queue"]
	if name == "" {
		return nil
	}
	queue, err := t.admit(ctx, name, strings.TrimSuffix(topic, r.ID)+managed.Prefix+"*")
	if err == nil { // SNS has one subscription for each queue, however often it is asked
		_, err = t.api.Subscribe(ctx,
			&sns.SubscribeInput{TopicArn: &topic, Protocol: aws.String("sqs"), Endpoint: &queue})
	}
	return err
}

// statement marks the policy of a queue that the rack has written.
const statement = "SlipwayTopics"

// admit lets topics send to a queue, and returns its ARN. A policy that somebody else has written stays.
func (t *topics) admit(ctx context.Context, name, topics string) (arn string, err error) {
	at, err := t.queues.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: &name})
	if err != nil {
		return "", err
	}
	has, err := t.queues.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: at.QueueUrl,
		AttributeNames: []sqstypes.QueueAttributeName{"QueueArn", "Policy"}})
	if err != nil {
		return "", err
	}
	arn = has.Attributes["QueueArn"]
	switch policy := has.Attributes["Policy"]; {
	case strings.Contains(policy, statement):
		return arn, nil
	case policy != "":
		return "", api.Errorf(api.CodeConflict,
			"queue %s has a policy that the rack has not written; add a statement there with the Sid %s, which lets %s send",
			name, statement, topics)
	}
	policy, err := json.Marshal(map[string]any{"Version": "2012-10-17", "Statement": []any{map[string]any{
		"Sid": statement, "Effect": "Allow", "Principal": map[string]string{"Service": "sns.amazonaws.com"},
		"Action": "sqs:SendMessage", "Resource": arn,
		"Condition": map[string]any{"ArnLike": map[string]string{"aws:SourceArn": topics}},
	}}})
	if err != nil {
		return "", err
	}
	_, err = t.queues.SetQueueAttributes(ctx,
		&sqs.SetQueueAttributesInput{QueueUrl: at.QueueUrl, Attributes: map[string]string{"Policy": string(policy)}})
	return arn, err
}

// withQueue returns a record whose option queue is the ID of the queue, which the manifest calls by its name. It waits
// until the queue is ready: an app can ask for both at once.
func (t *loop) withQueue(ctx context.Context, r *state.ManagedResource) (*state.ManagedResource, error) {
	name := r.Options["queue"]
	if name == "" {
		return r, nil
	}
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		if c, ok := t.Store.View().Cloud(); ok {
			queue := c.Find(&api.App{Name: r.App, Created: r.Born}, api.ResourceName(name))
			if queue.Usable() && queue.Type == "sqs" {
				out := *r
				out.Options = maps.Clone(r.Options)
				out.Options["queue"] = queue.ID
				return &out, nil
			}
		}
		select {
		case <-ctx.Done():
			return nil, api.Errorf(api.CodeConflict, "queue %s is not ready, and %s sends to it; the rack tries again", name,
				r.Name)
		case <-tick.C:
		}
	}
}
