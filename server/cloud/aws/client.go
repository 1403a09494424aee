package aws

import (
	"context"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/elasticache"
	"github.com/aws/aws-sdk-go-v2/service/rds"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"slipway/api/managed"
	"slipway/internal/awsjson"
	"slipway/raftstore/state"
	steps "slipway/server/steps/managed"
)

// service is a part of AWS that holds one kind of thing.
type service interface {
	// List returns everything whose name begins with managed.Prefix.
	List(ctx context.Context) (map[string]steps.Thing, error)
	// Create may be called again with the same record: it then makes sure that the one that exists is ours.
	Create(ctx context.Context, r *state.ManagedResource, password string) error
	// Change sends the options of r, which are only those that change. Everything else stays as AWS has it.
	Change(ctx context.Context, r *state.ManagedResource) error
	// Delete succeeds if there is nothing any more.
	Delete(ctx context.Context, r *state.ManagedResource) error
}

// account is what the services of one account have in common.
type account struct {
	managed.Account
	rack   string // the ID of the rack, which is in the tags
	config aws.Config
	// services are the parts of AWS that hold resources. Each has one client, so that all calls to it share the limit of
	// its retries.
	services map[managed.Service]service
	json     *awsjson.Client // for the other parts
}

// open returns the account. Without an access key, the SDK looks for keys in the environment of the server, in its
// files and in the role of its machine, when the first call needs them.
func open(ctx context.Context, at managed.Account, rack, secret string, client *http.Client) (*account, error) {
	a := &account{Account: at, rack: rack, config: aws.Config{Region: at.Region}}
	if client != nil {
		a.config.HTTPClient = client
	}
	if at.AccessKey != "" {
		a.config.Credentials = aws.NewCredentialsCache(credentials.NewStaticCredentialsProvider(at.AccessKey, secret, ""))
	} else {
		found, err := config.LoadDefaultConfig(ctx, config.WithRegion(at.Region), config.WithHTTPClient(a.config.HTTPClient),
			config.WithEC2RoleCredentialOptions(func(o *ec2rolecreds.Options) {
				o.Client = imds.New(imds.Options{EnableFallback: aws.FalseTernary}) // the old protocol is open to forgery
			}))
		if err != nil {
			return nil, err
		}
		a.config = found
	}
	if at.Endpoint != "" {
		a.config.BaseEndpoint = &at.Endpoint
	}
	if a.config.HTTPClient == nil {
		a.config.HTTPClient = awshttp.NewBuildableClient()
	}
	a.json = &awsjson.Client{Region: at.Region, Endpoint: aws.ToString(a.config.BaseEndpoint), Keys: a.config.Credentials,
		HTTP: a.config.HTTPClient, Retries: retry.NewStandard()}
	cache := elasticache.NewFromConfig(a.config)
	a.services = map[managed.Service]service{
		managed.RDS: &databases{a, rds.NewFromConfig(a.config)}, managed.Cache: &caches{a, cache},
		managed.CacheNodes: &clusters{a, cache}, managed.Buckets: newBuckets(a),
		managed.Queues: &queues{a, sqs.NewFromConfig(a.config)},
		managed.Files:  &files{a}, managed.Topics: &topics{a, sns.NewFromConfig(a.config), sqs.NewFromConfig(a.config)},
	}
	return a, nil
}

// Number returns the number of an account, which its keys belong to. It also checks the network of the settings.
func (c Config) Number(ctx context.Context, at managed.Account, secret string) (string, error) {
	a, err := open(ctx, at, "", secret, c.Client)
	if err != nil {
		return "", explain(err, at)
	}
	who, err := sts.NewFromConfig(a.config).GetCallerIdentity(ctx, &sts.GetCallerIdentityInput{})
	if err != nil {
		return "", explain(err, at)
	}
	return aws.ToString(who.Account), a.checkNetwork(ctx)
}

// The names of the tags.
const (
	tagRack     = managed.TagRack
	tagApp      = "slipway:app"
	tagResource = "slipway:resource"
	tagHolder   = "slipway:holder"
)

// tags returns the tags of a resource.
func (a *account) tags(r *state.ManagedResource) [][2]string {
	return [][2]string{{tagApp, string(r.App)}, {tagHolder, r.Holder()}, {tagRack, a.rack},
		{tagResource, string(r.Name)}}
}
