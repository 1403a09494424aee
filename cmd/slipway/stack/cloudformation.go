package stack

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/cmd/slipway/shell"
	"slipway/internal/awsjson"
)

// status is what CloudFormation says about a stack. The zero value is for one that does not exist.
type status struct {
	ID      string `xml:"StackId"`
	Word    string `xml:"StackStatus"`
	Outputs []struct {
		OutputKey, OutputValue string
	} `xml:"Outputs>member"`
	Tags []tag `xml:"Tags>member"`
}

type tag struct{ Key, Value string }

func (st status) output(name string) string {
	for _, o := range st.Outputs {
		if o.OutputKey == name {
			return o.OutputValue
		}
	}
	return ""
}

func (st status) exists() bool { return st.Word != "" && st.Word != "DELETE_COMPLETE" }

func (st status) busy() bool { return strings.HasSuffix(st.Word, "_IN_PROGRESS") }

// stillborn reports whether its creation has failed. All that can be done with such a stack is to delete it.
func (st status) stillborn() bool {
	return strings.HasPrefix(st.Word, "ROLLBACK_") || st.Word == "CREATE_FAILED"
}

// runs reports whether it has machines, and not only the network.
func (st status) runs() bool { return st.output("Balancer") != "" }

// look asks for the stack.
func (s *Stack) look(ctx context.Context) (status, error) {
	var out struct {
		Stack status `xml:"DescribeStacksResult>Stacks>member"`
	}
	err := s.ask(ctx, "cloudformation:DescribeStacks", awsjson.Form{"StackName": s.id()}, &out)
	if refusedAs(err, "ValidationError") && strings.Contains(err.Error(), "does not exist") {
		return status{}, nil
	}
	if out.Stack.exists() && !slices.Contains(out.Stack.Tags, tag{tagStack, s.Name}) {
		return status{}, api.Errorf(api.CodeConflict, "the stack %s in %s was not made by slipway rack install, so it stays "+
			"as it is; name another rack with --name", s.id(), s.Region)
	}
	return out.Stack, err
}

// event is a change of a part of the stack, or of the stack itself.
type event struct {
	ID     string `xml:"EventId"`
	Part   string `xml:"LogicalResourceId"`
	Type   string `xml:"ResourceType"`
	Word   string `xml:"ResourceStatus"`
	Reason string `xml:"ResourceStatusReason"`
}

// begins reports whether an event is the first of a creation, an update or a deletion of the stack.
func (e event) begins() bool {
	return e.Type == "AWS::CloudFormation::Stack" &&
		slices.Contains([]string{"CREATE_IN_PROGRESS", "UPDATE_IN_PROGRESS", "DELETE_IN_PROGRESS"}, e.Word)
}

// events returns those of the last operation on a stack, the oldest first.
func (s *Stack) events(ctx context.Context, st status) (all []event, err error) {
	for in := (awsjson.Form{"StackName": st.ID}); ; {
		var out struct {
			Events []event `xml:"DescribeStackEventsResult>StackEvents>member"` // the newest first
			Next   string  `xml:"DescribeStackEventsResult>NextToken"`
		}
		if err := s.ask(ctx, "cloudformation:DescribeStackEvents", in, &out); err != nil {
			return nil, err
		}
		all = append(all, out.Events...)
		if i := slices.IndexFunc(all, event.begins); i >= 0 {
			all, out.Next = all[:i], ""
		}
		in["NextToken"] = out.Next
		if out.Next == "" {
			slices.Reverse(all)
			return all, nil
		}
	}
}

// settle waits until AWS has nothing more to do for the stack, and prints the parts that it has finished.
func (s *Stack) settle(ctx context.Context) (st status, err error) {
	told := map[string]bool{}
	err = s.await(ctx, func() (string, error) {
		if st, err = s.look(ctx); err != nil || !st.busy() {
			return "", err
		}
		all, err := s.events(ctx, st)
		for _, e := range all {
			if !told[e.ID] && !strings.HasSuffix(e.Word, "_IN_PROGRESS") {
				s.shell.Say("  %s: %s", shell.OneLine(e.Part), shell.OneLine(e.Word))
			}
			told[e.ID] = true
		}
		return "the stack " + s.id() + ", which is " + st.Word, err
	})
	return st, err
}

// failure returns an error if the last operation on a stack has failed: the first part, why, and what to do.
func (s *Stack) failure(ctx context.Context, st status) error {
	if !st.exists() {
		return nil
	}
	all, err := s.events(ctx, st)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(e event) bool {
		return strings.HasSuffix(e.Word, "_FAILED") && !strings.Contains(e.Reason, "cancelled")
	})
	if i < 0 && (st.Word == "CREATE_COMPLETE" || st.Word == "UPDATE_COMPLETE") {
		return nil
	}
	if i < 0 { // the stack itself has the reason
		i = slices.IndexFunc(all, func(e event) bool { return e.Reason != "" })
	}
	if i < 0 {
		return api.Errorf(api.CodeConflict, "the stack %s is %s, and AWS does not say why; look at its events in the "+
			"console of CloudFormation", s.id(), st.Word)
	}
	e := all[i]
	cause := shell.OneLine(strings.TrimRight(e.Reason, ". "))
	return api.Errorf(api.CodeConflict, "the stack %s is %s, because %s (%s) has failed: %s; %s%s", s.id(), st.Word, e.Part,
		e.Type, cause, advise(cause), s.bootLog(ctx))
}

// bootLog returns the end of the log of a machine that has not come up, with a line break in front; "" for none.
func (s *Stack) bootLog(ctx context.Context) string {
	names, _, _ := s.files().list(ctx, failedFolder) // the caller has an error to tell already
	if len(names) == 0 {
		return ""
	}
	log, _ := s.files().get(ctx, names[0])
	text := fmt.Sprintf("\nThe log of %s ends with:", shell.OneLine(strings.TrimPrefix(names[0], failedFolder)))
	for line := range strings.Lines(log) {
		text += "\n  " + shell.OneLine(strings.TrimSpace(line))
	}
	return text
}

// apply gives the stack a template, and waits for that. action is CreateStack or UpdateStack.
func (s *Stack) apply(ctx context.Context, action string, l layout) (status, error) {
	text, err := l.render()
	if err != nil {
		return status{}, err
	}
	err = s.ask(ctx, "cloudformation:"+action, awsjson.Form{
		"StackName": s.id(), "TemplateBody": text, "Capabilities.member.1": "CAPABILITY_IAM",
		"Tags.member.1.Key": tagStack, "Tags.member.1.Value": s.Name,
	}, nil)
	if err != nil && !refusedAs(err, "AlreadyExistsException") { // after an answer that was lost
		return status{}, err
	}
	return s.finish(ctx)
}

// finish waits for the operation that is in progress, and returns its failure.
func (s *Stack) finish(ctx context.Context) (status, error) {
	st, err := s.settle(ctx)
	if err != nil {
		return st, err
	}
	return st, s.failure(ctx, st)
}

// delete deletes the stack, and waits for that.
func (s *Stack) delete(ctx context.Context) error {
	if err := s.ask(ctx, "cloudformation:DeleteStack", awsjson.Form{"StackName": s.id()}, nil); err != nil {
		return err
	}
	st, err := s.finish(ctx)
	if err == nil && st.exists() {
		err = api.Errorf(api.CodeConflict, "AWS still has the stack %s; run the command again", s.id())
	}
	return err
}
