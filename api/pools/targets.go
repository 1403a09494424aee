package pools

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
)

// targetGroupsMax limits the target groups of a pool.
const targetGroupsMax = 10

// targetGroupRule matches the ARNs of target groups: the region, the name and the ID.
var targetGroupRule = pattern.New(
	`^arn:aws[a-z-]*:elasticloadbalancing:([a-z0-9-]+):\d{12}:targetgroup/([a-zA-Z0-9-]{1,32})/[0-9a-f]{1,32}$`)

// CheckTargetGroups returns an error if these are not the ARNs of different target groups in a region.
func CheckTargetGroups(groups []string, region string) *api.Error {
	if len(groups) > targetGroupsMax {
		return api.Errorf(api.CodeInvalid, "%d target groups; a pool can have %d", len(groups), targetGroupsMax)
	}
	for i, arn := range groups {
		switch found := targetGroupRule.FindStringSubmatch(arn); {
		case found == nil:
			return api.Errorf(api.CodeInvalid, "%.200q is not the ARN of a target group; list them: "+
				"aws elbv2 describe-target-groups", arn)
		case found[1] != region:
			return api.Errorf(api.CodeInvalid, "the target group %s is in %s, and the account of the rack in %s", found[2],
				found[1], region)
		case slices.Contains(groups[:i], arn):
			return api.Errorf(api.CodeInvalid, "the target group %s is named twice", found[2])
		}
	}
	return nil
}

// TargetGroupName returns the name in the ARN of a target group.
func TargetGroupName(arn string) string {
	if parts := strings.Split(arn, "/"); len(parts) == 3 {
		return parts[1]
	}
	return arn
}

// TargetGroupNames returns the names in ARNs, for people.
func TargetGroupNames(arns []string) string {
	var names []string
	for _, arn := range arns {
		names = append(names, TargetGroupName(arn))
	}
	return strings.Join(names, ", ")
}
