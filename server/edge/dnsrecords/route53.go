package dnsrecords

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/route53"
	"github.com/aws/aws-sdk-go-v2/service/route53/types"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"slipway/internal/awsjson"
	"slipway/server/steps/edge"
)

// hostedZone is a zone at Route 53. It has a set of records for each name and type, which changes as a whole.
type hostedZone struct {
	client   *route53.Client
	id, name string
	sets     map[string]types.ResourceRecordSet // by type
}

func openRoute53(ctx context.Context, client *http.Client, v map[string]string, name string) (Set, error) {
	cfg := aws.Config{Region: "us-east-1", HTTPClient: client, // the service is the same in all regions
		Credentials: awsjson.Keys(v["AWS_ACCESS_KEY_ID"], v["AWS_SECRET_ACCESS_KEY"])}
	if role := v["AWS_ASSUME_ROLE_ARN"]; role != "" {
		cfg.Credentials = aws.NewCredentialsCache(stscreds.NewAssumeRoleProvider(sts.NewFromConfig(cfg), role))
	}
	z := &hostedZone{client: route53.NewFromConfig(cfg), id: v["AWS_HOSTED_ZONE_ID"], name: name + "."}
	if z.id != "" {
		return z, nil
	}
	for zone := range zonesOf(name) {
		found, err := z.client.ListHostedZonesByName(ctx, &route53.ListHostedZonesByNameInput{DNSName: &zone})
		if err != nil {
			return nil, err
		}
		for _, one := range found.HostedZones {
			if aws.ToString(one.Name) == zone+"." && (one.Config == nil || !one.Config.PrivateZone) {
				z.id = strings.TrimPrefix(aws.ToString(one.Id), "/hostedzone/")
				return z, nil
			}
		}
	}
	return nil, noZone(name)
}

// List implements Set.
func (z *hostedZone) List(ctx context.Context) ([]edge.Record, error) {
	found, err := z.client.ListResourceRecordSets(ctx,
		&route53.ListResourceRecordSetsInput{HostedZoneId: &z.id, StartRecordName: &z.name, MaxItems: new(int32(50))})
	if err != nil {
		return nil, err
	}
	var l listing
	z.sets = map[string]types.ResourceRecordSet{}
	for _, set := range found.ResourceRecordSets {
		kind := string(set.Type)
		if strings.Replace(aws.ToString(set.Name), `\052`, "*", 1) != z.name {
			continue
		}
		if (kind == "A" || kind == "AAAA") && (set.AliasTarget != nil || set.SetIdentifier != nil) {
			return nil, errors.New("the name has an alias or a routing policy; remove that record, or use another name")
		}
		z.sets[kind] = set
		for _, r := range set.ResourceRecords {
			l.add(kind, aws.ToString(r.Value), aws.ToInt64(set.TTL))
		}
	}
	return l.records, l.err
}

// change replaces the set of a record by one with it, or without. That fails if somebody has changed the set since it
// was listed.
func (z *hostedZone) change(ctx context.Context, r edge.Record, with bool) error {
	kind := typeOf(r.Addr)
	old, exists := z.sets[kind]
	set := types.ResourceRecordSet{Name: &z.name, Type: types.RRType(kind), TTL: old.TTL}
	set.ResourceRecords = slices.DeleteFunc(slices.Clone(old.ResourceRecords), func(o types.ResourceRecord) bool {
		addr, err := netip.ParseAddr(aws.ToString(o.Value))
		return err == nil && addr == r.Addr
	})
	if with {
		set.TTL = new(seconds(r))
		set.ResourceRecords = append(set.ResourceRecords, types.ResourceRecord{Value: new(r.Addr.String())})
	}
	var batch types.ChangeBatch
	if exists {
		batch.Changes = append(batch.Changes, types.Change{Action: types.ChangeActionDelete, ResourceRecordSet: &old})
	}
	if len(set.ResourceRecords) > 0 {
		batch.Changes = append(batch.Changes, types.Change{Action: types.ChangeActionCreate, ResourceRecordSet: &set})
	}
	_, err := z.client.ChangeResourceRecordSets(ctx,
		&route53.ChangeResourceRecordSetsInput{HostedZoneId: &z.id, ChangeBatch: &batch})
	z.sets[kind] = set
	if len(set.ResourceRecords) == 0 {
		delete(z.sets, kind)
	}
	return err
}

// Put implements Set.
func (z *hostedZone) Put(ctx context.Context, r edge.Record) error { return z.change(ctx, r, true) }

// Remove implements Set.
func (z *hostedZone) Remove(ctx context.Context, r edge.Record) error { return z.change(ctx, r, false) }
