package awsfake

import (
	"encoding/json"
	"maps"
	"net/http"
	"path"
	"regexp"
	"strings"
)

// queue is one of SQS.
type queue struct{ attributes, tags map[string]string }

// has reports whether a queue has these attributes. SQS does not compare others.
func (q *queue) has(attributes map[string]string) bool {
	for name, value := range attributes {
		if q.attributes[name] != value {
			return false
		}
	}
	return true
}

var validQueue = regexp.MustCompile(`^[A-Za-z0-9_-]{1,80}$`)

// queueCall is the input of all calls about queues.
type queueCall struct {
	QueueName, QueueNamePrefix, QueueUrl, NextToken string
	MaxResults                                      int
	AttributeNames                                  []string
	Attributes                                      map[string]string
	Tags                                            map[string]string `json:"tags"`
}

// json answers a call in the protocol of SQS.
func (c *Cloud) json(w http.ResponseWriter, r *http.Request, signed []string, id string, body []byte) {
	name := strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS.")
	no, fault := c.gate(signed, "sqs:"+name)
	var in queueCall
	var answer any
	if no == nil {
		dec := json.NewDecoder(strings.NewReader(string(body)))
		dec.DisallowUnknownFields()
		if err := dec.Decode(&in); err != nil {
			no = refuse("InvalidParameterValue", "this fake does not understand %s: %v", body, err)
		} else {
			answer, no = c.queue(name, &in)
		}
	}
	if fault == Lost {
		w.WriteHeader(lostStatus)
		return
	}
	w.Header().Set("Content-Type", "application/x-amz-json-1.0")
	w.Header().Set("X-Amzn-Requestid", id)
	if no != nil {
		w.Header().Set("X-Amzn-Query-Error", no.code+";Sender")
		w.WriteHeader(no.status)
		answer = map[string]string{"__type": "com.amazonaws.sqs#" + no.code, "message": no.message}
	}
	_ = json.NewEncoder(w).Encode(answer) // the caller has left
}

func (c *Cloud) queue(action string, in *queueCall) (any, *refusal) {
	const base = "https://sqs." + Region + ".amazonaws.com/" + Number + "/"
	id := in.QueueName
	if in.QueueUrl != "" {
		id = path.Base(in.QueueUrl)
	}
	q := c.queues[id]
	switch {
	case action == "ListQueues":
		var names, urls []string
		for name := range c.queues {
			if strings.HasPrefix(name, in.QueueNamePrefix) {
				names = append(names, name)
			}
		}
		some, next := pageOf(names, in.NextToken)
		for _, name := range some {
			urls = append(urls, base+name)
		}
		return map[string]any{"QueueUrls": urls, "NextToken": next}, nil
	case action == "CreateQueue" && !validQueue.MatchString(id):
		return nil, refuse("InvalidParameterValue", "Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length")
	case action == "CreateQueue" && q == nil:
		c.queues[id] = &queue{map[string]string{}, in.Tags}
		maps.Copy(c.queues[id].attributes, in.Attributes)
		if len(in.Tags) > 0 {
			c.calls["sqs:TagQueue"]++
		}
		c.created++
	case q == nil:
		return nil, refuse("QueueDoesNotExist", "The specified queue does not exist.")
	case action == "CreateQueue" && !q.has(in.Attributes):
		return nil, refuse("QueueNameExists", "A queue already exists with the same name and a different value for an attribute")
	case action == "ListQueueTags":
		return map[string]any{"Tags": q.tags}, nil
	case action == "GetQueueAttributes":
		out := map[string]string{}
		for _, name := range in.AttributeNames {
			if value := q.attributes[name]; value != "" {
				out[name] = value
			}
			if name == "QueueArn" {
				out[name] = queueARN + id
			}
		}
		return map[string]any{"Attributes": out}, nil
	case action == "SetQueueAttributes":
		maps.Copy(q.attributes, in.Attributes)
	case action == "DeleteQueue":
		delete(c.queues, id)
	case action != "CreateQueue" && action != "GetQueueUrl":
		return nil, refuse("InvalidAction", "%s is not an action that this fake knows", action)
	}
	return map[string]any{"QueueUrl": base + id}, nil
}

// DeleteQueue deletes a queue, as somebody does at AWS.
func (c *Cloud) DeleteQueue(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.queues, id)
}
