package aws

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/managed"
	"slipway/internal/awsjson"
	"slipway/raftstore/state"
	steps "slipway/server/steps/managed"
)

// networkPart is a subnet or a security group.
type networkPart struct {
	Subnet string `xml:"subnetId"`
	Group  string `xml:"groupId"`
	VPC    string `xml:"vpcId"`
	Zone   string `xml:"availabilityZone"`
}

// describe asks EC2 for subnets or security groups.
func (a *account) describe(ctx context.Context, action, filter string, values ...string) ([]networkPart, error) {
	if len(values) == 0 {
		return nil, nil
	}
	var out struct {
		Subnets []networkPart `xml:"subnetSet>item"`
		Groups  []networkPart `xml:"securityGroupInfo>item"`
	}
	err := a.json.Query(ctx, "ec2", action, awsjson.Form{}.Where(filter, values...), &out)
	return append(out.Subnets, out.Groups...), err
}

// checkNetwork returns an error unless the subnets and security groups exist, and fit together. Keys with the policy of
// an older version may not look at all of them, and other services have no EC2.
func (a *account) checkNetwork(ctx context.Context) error {
	var all []networkPart
	for _, c := range []struct {
		what, action, filter string
		ids                  []string
	}{
		{"subnet", "DescribeSubnets", "subnet-id", a.Subnets},
		{"security group", "DescribeSecurityGroups", "group-id", a.SecurityGroups},
	} {
		found, err := a.describe(ctx, c.action, c.filter, c.ids...)
		if no, ok := awsjson.RefusalOf(err); ok && (no.Code == "UnauthorizedOperation" || no.Code == "AccessDenied") {
			continue
		}
		if err != nil {
			return explain(err, a.Account)
		}
		for _, id := range c.ids {
			if !slices.ContainsFunc(found, func(p networkPart) bool { return p.Subnet+p.Group == id }) {
				return api.Errorf(api.CodeInvalid, "AWS has no %s %s in %s; correct its ID, or the region", c.what, id, a.Region)
			}
		}
		all = append(all, found...)
	}
	return checkParts(all)
}

func checkParts(all []networkPart) error {
	zones := map[string]bool{}
	for _, p := range all {
		if first := all[0]; p.VPC != first.VPC {
			return api.Errorf(api.CodeInvalid, "%s is in %s, but %s is in %s; name only those of the network of your nodes",
				first.Subnet+first.Group, first.VPC, p.Subnet+p.Group, p.VPC)
		}
		if p.Subnet != "" {
			zones[p.Zone] = true
		}
	}
	if len(zones) == 1 {
		return api.Errorf(api.CodeInvalid, "all subnets are in the zone %s; databases need one in a second zone", all[0].Zone)
	}
	return nil
}

// defaultSubnets returns those of the default network.
func (a *account) defaultSubnets(ctx context.Context) (ids []string, err error) {
	all, err := a.describe(ctx, "DescribeSubnets", "default-for-az", "true")
	for _, p := range all {
		ids = append(ids, p.Subnet)
	}
	if err == nil && len(ids) == 0 {
		err = api.Errorf(api.CodeConflict,
			"an encrypted cache needs subnets, and the account has no default network; name them: slipway rack aws set --subnets")
	}
	return ids, err
}

// probe lets nodes connect to the databases and caches that are about to become ready.
func (t *loop) probe(ctx context.Context, a *account, things map[string]steps.Thing) {
	c, ok := t.Store.View().Cloud()
	if !ok || t.Dial == nil {
		return
	}
	for i := range c.Resources {
		r := &c.Resources[i]
		one := things[r.ID]
		at, err := url.Parse(one.Address)
		if err != nil || r.Phase != managed.Creating || !one.Usable || at.Port() == "" || kindOf(r).Service == managed.Files {
			continue
		}
		if emulated := a.Endpoint != "" || t.Client != nil; emulated && strings.Contains(at.Host, ".amazonaws.") {
			continue // the name is made up
		}
		if !t.reaches(ctx, t.Store.View(), at.Host) {
			one.Unreachable = "no node can connect to " + at.Host + "; let the nodes in at this port in its security group " +
				"at AWS; new ones get the network of: slipway rack aws set --subnets IDS --security-groups IDS"
			things[r.ID] = one
		}
	}
}

// probesMax limits how many pools try to connect.
const probesMax = 5

// reaches reports whether a node of some pool can connect to an address, or there is none that could try.
func (t *loop) reaches(ctx context.Context, v *state.View, addr string) bool {
	failed := map[api.PoolName]bool{}
	for n := range v.Nodes() {
		if n.Status != api.NodeReady || failed[n.Pool] || len(failed) == probesMax {
			continue
		}
		if t.Dial(ctx, n.ID, addr) {
			return true
		}
		failed[n.Pool] = true
	}
	return len(failed) == 0
}
