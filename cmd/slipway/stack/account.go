package stack

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"

	"slipway/api"
	"slipway/api/managed"
	"slipway/cmd/slipway/shell"
	"slipway/internal/awsjson"
)

// Place names a rack at AWS.
type Place struct {
	Name   string
	Region string // "" is that of the user's profile
	// Endpoint replaces the addresses of AWS, for a service with the same API.
	Endpoint string
	// Timeout limits each wait.
	Timeout time.Duration
}

// Stack is the stack of a rack, which may not exist.
type Stack struct {
	Place
	shell  *shell.Shell
	aws    *awsjson.Client
	number string        // of the account
	pause  time.Duration // between two looks at something that takes a while
}

// Open finds the user's keys as every program for AWS does, and asks whose they are.
func Open(ctx context.Context, sh *shell.Shell, at Place) (*Stack, error) {
	if !nameRule.MatchString(at.Name) {
		return nil, shell.Usage("--name %q must have at most 16 small letters, digits and dashes, such as main", at.Name)
	}
	found, err := config.LoadDefaultConfig(ctx, config.WithRegion(at.Region))
	if err != nil {
		return nil, shell.Usage("read your settings for AWS: %w", err)
	}
	if at.Region = found.Region; at.Region == "" {
		return nil, shell.Usage("name the region with --region, such as --region eu-west-1")
	}
	if at.Endpoint == "" {
		at.Endpoint = aws.ToString(found.BaseEndpoint)
	}
	if err := (&managed.Account{Region: at.Region, Endpoint: at.Endpoint}).Check(); err != nil {
		return nil, shell.Usage("%w", err)
	}
	if _, err := found.Credentials.Retrieve(ctx); err != nil {
		return nil, api.Errorf(api.CodeDenied, "this computer has no keys for AWS (%v); set AWS_PROFILE, or "+
			"AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", err)
	}
	s := &Stack{Place: at, shell: sh, pause: 5 * time.Second, aws: &awsjson.Client{
		Region: at.Region, Endpoint: at.Endpoint, Keys: found.Credentials, Retries: retry.NewStandard(),
		HTTP: awshttp.NewBuildableClient().WithTimeout(callMax),
	}}
	var who struct {
		Account string `xml:"GetCallerIdentityResult>Account"`
	}
	err = s.ask(ctx, "sts:GetCallerIdentity", nil, &who)
	s.number = who.Account
	return s, err
}

// callMax limits one call. The longest sends the package.
const callMax = 15 * time.Minute

// id is the name of the stack, and begins the names of its parts.
func (s *Stack) id() string { return managed.Prefix + s.Name }

// ask makes a call such as ec2:DescribeInstances.
func (s *Stack) ask(ctx context.Context, action string, in awsjson.Form, out any) error {
	service, name, _ := strings.Cut(action, ":")
	return s.explain(action, s.aws.Query(ctx, service, name, in, out))
}

// refusal is an answer of AWS, with what to do about it.
type refusal struct {
	awsjson.Refusal
	told error
}

// Error implements error.
func (r refusal) Error() string { return r.told.Error() }

// Unwrap returns the error with the code for the exit status.
func (r refusal) Unwrap() error { return r.told }

// refusedAs reports whether AWS has answered with one of some codes.
func refusedAs(err error, codes ...string) bool {
	r, ok := errors.AsType[refusal](err)
	return ok && slices.Contains(codes, r.Code)
}

// explain says which call has failed, why, and what to do.
func (s *Stack) explain(action string, err error) error {
	no, answered := awsjson.RefusalOf(err)
	switch {
	case err == nil || errors.Is(err, context.Canceled):
		return err
	case !answered:
		return api.Errorf(api.CodeUnavailable, "AWS cannot be asked for %s in %s: %v; run the command again to continue",
			action, s.Region, err)
	}
	text := shell.OneLine(no.Code + ": " + strings.TrimRight(no.Message, ". "))
	return refusal{no, api.Errorf(api.CodeConflict, "AWS refuses %s: %s; %s", action, text, advise(text))}
}

// advice is what to do about the causes that AWS names, by words in them.
var advice = []struct{ words, text string }{
	{"expiredtoken,requestexpired,invalidclienttokenid,signaturedoesnotmatch,authfailure",
		"log in to AWS again, and check the clock of this computer"},
	{"not authorized,accessdenied,unauthorized", "use keys that may create networks, machines, balancers and IAM roles"},
	{"free tier", "upgrade the plan of the account, or choose types that it allows with --server-type and --node-type"},
	{"limitexceeded,maximum number,vcpu,quota,toomany",
		"raise the quota in Service Quotas at AWS, or delete what you do not need in this region"},
	{"insufficient,sufficient", "wait a while, or choose other types with --server-type and --node-type"},
	{"key pair", "create the key pair in this region, or correct --ssh-key"},
	{"signal", "the machine did not start Slipway; correct what its log says, such as with another --package or --image"},
	{"already exists,alreadyexists", "delete what has this name, or give the rack another one with --name"},
	{"dependent object,dependencies", "delete what else uses the network of the rack"},
}

func advise(cause string) string {
	for _, a := range advice {
		has := func(word string) bool { return strings.Contains(strings.ToLower(cause), word) }
		if slices.ContainsFunc(strings.Split(a.words, ","), has) {
			return a.text + ", then run the command again"
		}
	}
	return "correct that, then run the command again"
}

// await looks again and again, until nothing is missing. What is missing is a noun, such as "2 nodes".
func (s *Stack) await(ctx context.Context, look func() (missing string, err error)) error {
	end := time.Now().Add(s.Timeout)
	for {
		missing, err := look()
		if missing == "" || err != nil {
			return err
		}
		if time.Now().After(end) {
			return api.Errorf(api.CodeUnavailable, "after %s, this still waits for %s; run the command again to go on waiting",
				s.Timeout, missing)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(s.pause):
		}
	}
}

// step is Shell.Step for what has no result to show.
func (s *Stack) step(what string, do func() error) error {
	return s.shell.Step(what, func() (string, error) { return "", do() })
}
