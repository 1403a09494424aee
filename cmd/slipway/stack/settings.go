package stack

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/api/pools"
	"slipway/cmd/slipway/shell"
	"slipway/internal/awsjson"
)

// Settings are what the user chooses for a new rack.
type Settings struct {
	Domain               string
	Servers              int
	ServerType, NodeType string
	MinNodes, MaxNodes   int
	// Admins is the network from which the API can be reached, and SSH if there is an SSHKey.
	Admins, SSHKey string
	HostedZone     string // of Route 53; "" if the user creates the DNS record
	Image          string // "" is the newest Ubuntu 24.04
	// API is where this computer reaches the rack; "" is the balancer.
	API string
	// Package returns the Debian package for an architecture. With NewPackage, it replaces that of a rack that exists.
	Package    func(arch string) ([]byte, error)
	NewPackage bool
}

// Everybody is the default of Settings.Admins.
const Everybody = "0.0.0.0/0"

// These values stand in the template and in a script, so they have no letter with a meaning there.
var (
	nameRule   = pattern.New(`^[a-z]([a-z0-9-]{0,14}[a-z0-9])?$`)
	domainRule = pattern.New(`^([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)+[a-z][a-z0-9-]*$`)
	typeRule   = pattern.New(`^[a-z0-9-]+\.[a-z0-9-]+$`)
	imageRule  = pattern.New(`^(ami-[0-9a-f]+)?$`)
	zoneRule   = pattern.New(`^(Z[A-Z0-9]+)?$`)
	keyRule    = pattern.New(`^[\w.@+-]*$`)
)

// Check returns an error if the settings are not valid.
func (s *Settings) Check() error {
	s.Domain = strings.ToLower(strings.TrimSuffix(s.Domain, "."))
	for _, c := range []struct {
		flag, value, like string
		rule              *pattern.Pattern
	}{
		{"domain", s.Domain, "a domain, such as apps.example.com", domainRule},
		{"server-type", s.ServerType, "an instance type, such as t3.medium", typeRule},
		{"node-type", s.NodeType, "an instance type, such as m6i.large", typeRule},
		{"image", s.Image, "the ID of an AMI, such as ami-0a1b2c3d", imageRule},
		{"hosted-zone", s.HostedZone, "the ID of a zone of Route 53, such as Z0A1B2C3D", zoneRule},
		{"ssh-key", s.SSHKey, "the name of a key pair, without spaces", keyRule},
	} {
		if !c.rule.MatchString(c.value) {
			return shell.Usage("--%s %.80q is not %s", c.flag, c.value, c.like)
		}
	}
	switch admins, err := netip.ParsePrefix(s.Admins); {
	case err != nil || !admins.Addr().Is4() || admins != admins.Masked():
		return shell.Usage("--admins %.80q is not an IPv4 network, such as 203.0.113.0/24", s.Admins)
	case s.Servers != 1 && s.Servers != 3 && s.Servers != 5:
		return shell.Usage("--servers is 1, 3 or 5, not %d", s.Servers)
	case s.MinNodes < 0 || s.MaxNodes < max(1, s.MinNodes) || s.MaxNodes > pools.NodesMax:
		return shell.Usage("--min-nodes %d and --max-nodes %d do not fit: a pool has 0 to %d nodes, and its maximum is "+
			"at least 1", s.MinNodes, s.MaxNodes, pools.NodesMax)
	}
	return nil
}

// flags returns the settings that the stack is made from, as the user types them.
func (s *Settings) flags() string {
	text := fmt.Sprintf("--domain %s --servers %d --server-type %s --node-type %s --admins %s", s.Domain, s.Servers,
		s.ServerType, s.NodeType, s.Admins)
	for _, more := range [][2]string{{"ssh-key", s.SSHKey}, {"hosted-zone", s.HostedZone}, {"image", s.Image}} {
		if more[1] != "" {
			text += " --" + more[0] + " " + more[1]
		}
	}
	return text
}

// architecture returns that of the machines, as Debian calls it.
func (s *Stack) architecture(ctx context.Context, set *Settings) (string, error) {
	var found []string
	for _, name := range []string{set.ServerType, set.NodeType} {
		var out struct {
			Kinds []string `xml:"instanceTypeSet>item>processorInfo>supportedArchitectures>item"`
		}
		err := s.ask(ctx, "ec2:DescribeInstanceTypes", awsjson.Form{}.With("InstanceType", name), &out)
		switch {
		case err != nil && !refusedAs(err, "InvalidInstanceType", "InvalidInstanceType.NotFound"):
			return "", err
		case slices.Contains(out.Kinds, "x86_64"):
			found = append(found, "amd64")
		case slices.Contains(out.Kinds, "arm64"):
			found = append(found, "arm64")
		default:
			return "", api.Errorf(api.CodeInvalid, "AWS has no instance type %s for Linux in %s; choose another one with "+
				"--server-type or --node-type", name, s.Region)
		}
	}
	if found[0] != found[1] {
		return "", api.Errorf(api.CodeInvalid, "%s is %s and %s is %s; choose one architecture with --server-type and "+
			"--node-type", set.ServerType, found[0], set.NodeType, found[1])
	}
	return found[0], nil
}

// zonesMax is how many zones a rack is spread over.
const zonesMax = 3

// zones returns those that have both types of machines.
func (s *Stack) zones(ctx context.Context, set *Settings) ([]string, error) {
	var offers [2]struct {
		Zones []string `xml:"instanceTypeOfferingSet>item>location"`
	}
	for i, name := range []string{set.ServerType, set.NodeType} {
		in := awsjson.Form{"LocationType": "availability-zone"}.Where("instance-type", name)
		if err := s.ask(ctx, "ec2:DescribeInstanceTypeOfferings", in, &offers[i]); err != nil {
			return nil, err
		}
	}
	zones := slices.DeleteFunc(offers[0].Zones, func(zone string) bool {
		return !slices.Contains(offers[1].Zones, zone) || len(zone) != len(s.Region)+1 // local zones have longer names
	})
	slices.Sort(zones)
	if len(zones) < 2 {
		return nil, api.Errorf(api.CodeInvalid, "%s has %s with both %s and %s, and a rack needs two; choose others with "+
			"--server-type and --node-type", s.Region, shell.Count(len(zones), "zone"), set.ServerType, set.NodeType)
	}
	return zones[:min(len(zones), zonesMax)], nil
}

// newestImage returns the parameter in which Canonical names its newest AMI.
func newestImage(arch string) string {
	return "/aws/service/canonical/ubuntu/server/24.04/stable/current/" + arch + "/hvm/ebs-gp3/ami-id"
}

// image returns the AMI of the servers. The template has its ID, so that AWS never replaces a server for a newer one.
func (s *Stack) image(ctx context.Context, set *Settings, arch string) (string, error) {
	if set.Image != "" {
		return set.Image, nil
	}
	var out struct{ Parameter struct{ Value string } }
	_, err := s.aws.Do(ctx, awsjson.Call{Service: "ssm", Action: "AmazonSSM.GetParameter",
		In: map[string]string{"Name": newestImage(arch)}, Out: &out})
	if err = s.explain("ssm:GetParameter", err); refusedAs(err, "ParameterNotFound") {
		err = api.Errorf(api.CodeNotFound, "AWS names no image of Ubuntu 24.04 in %s; name one with --image", s.Region)
	}
	return out.Parameter.Value, err
}
