package awsfake

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// user is one of IAM.
type user struct {
	arn   string
	keys  map[string]string // secrets, by the IDs of their keys
	named int               // how often a policy has named it
}

// iamRegion is what calls to IAM are signed for, unless they go to another endpoint.
const iamRegion = "us-east-1"

func (c *Cloud) createUser(f form) (node, *refusal) {
	name := f.text("UserName")
	arn := "arn:aws:iam::" + Number + ":user" + f.text("Path") + name
	if c.users[name] != nil {
		return nil, &refusal{http.StatusConflict, "EntityAlreadyExists", "User with name " + name + " already exists."}
	}
	c.users[name] = &user{arn: arn, keys: map[string]string{}}
	return node{tag("User", node{tag("Arn", arn)})}, nil
}

// ofUser makes a call of one that is about a user who exists.
func (c *Cloud) ofUser(call func(form, *user) (node, *refusal)) func(form) (node, *refusal) {
	return func(f form) (node, *refusal) {
		u := c.users[f.text("UserName")]
		if u == nil {
			return nil, &refusal{http.StatusNotFound, "NoSuchEntity", "The user cannot be found."}
		}
		return call(f, u)
	}
}

func (c *Cloud) createAccessKey(_ form, u *user) (node, *refusal) {
	if len(u.keys) == 2 {
		return nil, &refusal{http.StatusConflict, "LimitExceeded", "Cannot exceed quota for AccessKeysPerUser: 2"}
	}
	id := fmt.Sprintf("AKIA%016d", c.requests)
	u.keys[id] = "a/secret+of" + id
	return node{tag("AccessKey", node{tag("AccessKeyId", id), tag("SecretAccessKey", u.keys[id])})}, nil
}

func listAccessKeys(_ form, u *user) (node, *refusal) {
	var all node
	for _, id := range slices.Sorted(maps.Keys(u.keys)) {
		all = append(all, tag("member", node{tag("AccessKeyId", id)}))
	}
	return node{tag("AccessKeyMetadata", all)}, nil
}

func deleteAccessKey(f form, u *user) (node, *refusal) {
	delete(u.keys, f.text("AccessKeyId"))
	return node{}, nil
}

func (c *Cloud) deleteUser(f form, u *user) (node, *refusal) {
	if len(u.keys) > 0 {
		return nil, &refusal{http.StatusConflict, "DeleteConflict", "Cannot delete entity, must delete access keys first."}
	}
	delete(c.users, f.text("UserName"))
	return node{}, nil
}

// admit sets the policy of a bucket. As at AWS, a new user is not known at once.
func (c *Cloud) admit(b *bucket, body []byte) *refusal {
	var in struct {
		Statement []struct{ Principal struct{ AWS string } }
	}
	if err := json.Unmarshal(body, &in); err != nil || len(in.Statement) == 0 {
		return refuse("MalformedPolicy", "Policies must be valid JSON")
	}
	arn := in.Statement[0].Principal.AWS
	u := c.users[arn[strings.LastIndex(arn, "/")+1:]]
	if u != nil {
		u.named++
	}
	if u == nil || u.arn != arn || u.named == 1 {
		return refuse("MalformedPolicy", "Invalid principal in policy")
	}
	b.user = u
	return nil
}

// KeysOf returns the keys that may use the objects of a bucket: their secrets, by their IDs.
func (c *Cloud) KeysOf(bucket string) map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if b := c.buckets[bucket]; b != nil && b.user != nil {
		return maps.Clone(b.user.keys)
	}
	return nil
}

// Users returns the names of the users.
func (c *Cloud) Users() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.users))
}
