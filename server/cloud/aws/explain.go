package aws

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/smithy-go"

	"slipway/api"
	"slipway/api/managed"
)

// rackAgain ends the sentences about what passes by itself.
const rackAgain = "the rack tries again"

// The advice for new accounts. RDS has no code of its own for the first.
const (
	needsServiceRole = "AWS needs a role of its own for the first one in an account; give the keys the rights that " +
		"`slipway rack aws policy` prints, the rack tries again"
	freePlan = "the free plan of the account has limits; write backupRetentionPeriod: 1 and no class in the options, " +
		"or upgrade the plan at AWS"
)

// advice is what to do about the errors of AWS, by their codes.
var advice = []struct {
	codes []string
	text  string
}{
	{[]string{"AccessDenied", "AccessDeniedException", "UnauthorizedOperation", "AuthorizationError"},
		"the keys may not do this; give them the rights that `slipway rack aws policy` prints"},
	{[]string{"ExpiredToken", "ExpiredTokenException", "RequestExpired"},
		"the keys have expired; set new ones: slipway rack aws set"},
	{[]string{"InvalidClientTokenId", "UnrecognizedClientException", "SignatureDoesNotMatch", "InvalidAccessKeyId"},
		"AWS does not know the keys; set others: slipway rack aws set"},
	{[]string{"InstanceQuotaExceeded", "StorageQuotaExceeded", "NodeQuotaForCustomerExceeded",
		"ClusterQuotaForCustomerExceeded", "TooManyBuckets"},
		"the account has reached its quota; raise it in the console of AWS, the rack tries again"},
	{[]string{"InsufficientDBInstanceCapacity", "InsufficientCacheClusterCapacity"},
		"AWS has no room for this class; choose another one in the manifest"},
	{[]string{"PermanentRedirect", "AuthorizationHeaderMalformed", "IllegalLocationConstraintException"},
		"it is in another region; see: slipway rack aws"},
	{[]string{"DBSubnetGroupDoesNotCoverEnoughAZs"}, "the subnets must be in two zones; set others: slipway rack aws set"},
	{[]string{"DBParameterGroupNotFound"}, "create the group at AWS, or correct parameterGroupName in the manifest"},
	{[]string{"ServiceLinkedRoleNotFoundFault"}, needsServiceRole},
	{[]string{"FreeTierRestrictionError"}, freePlan},
	{[]string{"InvalidRestoreFault", "PointInTimeRestoreNotEnabled"},
		"choose a restoreTime within the backups of that database, or restore a snapshot"},
	{[]string{"BucketNotEmpty"}, "it has objects, which the rack does not delete; empty it at AWS first"},
	{[]string{"InvalidParameterValue", "InvalidParameterCombination"}, "correct the options in the manifest"},
	{[]string{"InvalidDBInstanceState", "InvalidReplicationGroupState", "InvalidCacheClusterState", "OperationAborted",
		"ResourceContention"}, "it is busy; the rack tries again"},
	{[]string{"TargetGroupNotFound"}, "create it, or name another one: slipway rack pools set NAME --target-groups ARN"},
	{[]string{"TooManyTargets", "TooManyRegistrationsForTargetId"},
		"the load balancer has reached its quota; raise it in the console of AWS, the rack tries again"},
	{[]string{"Throttling", "ThrottlingException", "RequestLimitExceeded", "SlowDown", "RequestThrottled", "Throttled",
		"APICallRateForCustomerExceeded", "TooManyRequests"}, "AWS gets too many calls; " + rackAgain},
}

// explain says in a sentence what AWS refuses, and what to do.
func explain(err error, at managed.Account) error { return explainWith(err, at, nil) }

// explainValue is explain for the value of a reference. The policy of the rack may not be for its name.
func explainValue(err error, at managed.Account) error {
	return explainWith(err, at, map[string]string{
		"AccessDeniedException": "the keys may not read it; add it to their policy, " +
			"which `slipway rack aws policy` prints for names that begin with slipway/",
		"ResourceNotFoundException": "create it in " + at.Region + ", or correct the name",
		"InvalidRequestException":   "somebody has probably deleted it; restore it at AWS",
		"DecryptionFailure":         "the keys may not use its KMS key; allow them kms:Decrypt for it",
	})
}

// explainWith is explain with other advice for some codes.
func explainWith(err error, at managed.Account, special map[string]string) error {
	if err == nil || api.CodeOf(err) == api.CodeConflict {
		return err
	}
	refused, isRefused := errors.AsType[smithy.APIError](err)
	if !isRefused {
		why := err
		for next := errors.Unwrap(why); next != nil; next = errors.Unwrap(why) {
			why = next // the others name the operation, which users do not know
		}
		if errors.Is(err, context.DeadlineExceeded) {
			why = errors.New("no answer in time")
		}
		return api.Errorf(api.CodeUnavailable, "AWS cannot be asked in %s: %v; %s", at.Region, why, rackAgain)
	}
	text := fmt.Sprintf("AWS refuses: %s", refused.ErrorCode())
	if m := strings.TrimRight(refused.ErrorMessage(), ". "); m != "" {
		text += ": " + m
	}
	switch m := strings.ReplaceAll(strings.ToLower(refused.ErrorMessage()), "-", " "); {
	case special[refused.ErrorCode()] != "":
		text += "; " + special[refused.ErrorCode()]
	case strings.Contains(m, "service linked role"):
		text += "; " + needsServiceRole
	case strings.Contains(m, "free tier"):
		text += "; " + freePlan
	default:
		text += adviceFor(refused.ErrorCode())
	}
	if r, ok := errors.AsType[*awshttp.ResponseError](err); ok && r.RequestID != "" {
		text += " (request " + r.RequestID + ")"
	}
	return api.Errorf(api.CodeConflict, "%s", text)
}

// denied reports whether AWS has refused a call because the keys lack a permission.
func denied(err error) bool {
	refused, ok := errors.AsType[smithy.APIError](err)
	return ok && (strings.HasPrefix(refused.ErrorCode(), "AccessDenied") ||
		strings.HasPrefix(refused.ErrorCode(), "403")) // the status, if the answer has its code only in a header
}

// unimplemented reports whether a service does not know a call. Some emulators answer with an error page then.
func unimplemented(err error) bool {
	answer, answered := errors.AsType[*awshttp.ResponseError](err)
	_, page := errors.AsType[*smithy.DeserializationError](err)
	return refusedAs(err, "InvalidAction") || answered && (answer.HTTPStatusCode() == http.StatusNotImplemented ||
		page && answer.HTTPStatusCode() == http.StatusInternalServerError)
}

// needs names the missing actions if AWS denies a call that the policies of older versions do not allow. instead is how
// to do without them.
func needs(err error, actions, instead string) error {
	if !denied(err) {
		return err
	}
	return api.Errorf(api.CodeConflict, "the rack's IAM policy does not allow %s; update it to what `slipway rack aws policy` "+
		"prints, or %s", actions, instead)
}

// exceptNoChange drops the error with which RDS and ElastiCache say that they have everything already. They do so
// after a call whose answer was lost.
func exceptNoChange(err error) error {
	if refused, ok := errors.AsType[smithy.APIError](err); ok && refused.ErrorCode() == "InvalidParameterCombination" &&
		strings.HasPrefix(refused.ErrorMessage(), "No modifications were requested") {
		return nil
	}
	return err
}

func adviceFor(code string) string {
	for _, a := range advice {
		if slices.Contains(a.codes, code) {
			return "; " + a.text
		}
	}
	return ""
}
