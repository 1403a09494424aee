package commands

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// jobAction is what a command does with one job.
type jobAction func(context.Context, *client.Client, api.JobInfo) error

func (s CLI) jobsCommand() *cobra.Command {
	list := s.OnApp(s.listJobs)
	c := s.NewCommand(shell.Command{
		Use: "jobs", Short: "Run and list batch jobs", Run: list,
		Long: "List the app's batch jobs, newest first. A job runs to completion, and can have\n" +
			"a single task or millions.\n\n" +
			"Where a subcommand takes a JOB, pass the job's ID, or a name to select the\n" +
			"newest job with that name.",
		Example: "  slipway jobs\n  slipway jobs run resize BUCKET=photos --tasks 1000",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{Use: "list", Short: "List jobs", Long: "List the app's batch jobs, newest first.",
			Example: "  slipway jobs list", Run: list}),
		s.jobsRunCommand(), s.jobsLogsCommand(), s.queuesCommand(),
		s.jobCommand("info", "Show a job",
			"Show what a job runs, why it is waiting, and when it is expected to finish. You\n"+
				"also see the node, duration and memory usage of its latest tries.",
			func(_ context.Context, _ *client.Client, j api.JobInfo) error {
				return s.Print(j, func() error { return s.printJob(j) })
			}),
		s.jobCommand("wait", "Wait for a job to finish",
			"Wait for a job to finish. For a job with one task, the command exits with that\n"+
				"task's exit code. With several tasks, the exit code is 0 only if all of them\n"+
				"succeeded.",
			func(ctx context.Context, rack *client.Client, j api.JobInfo) error {
				return s.waitJob(ctx, rack, j, false)
			}),
		s.jobCommand("cancel", "Stop a job", "Stop a job's running tasks, and do not start any more.",
			s.changeJob("Cancelling ", (*client.Client).CancelJob)),
		s.jobCommand("retry", "Retry a job's failed tasks",
			"Retry the tasks of a job that did not succeed, with the same image and\n"+
				"environment variables. This includes tasks whose result is unknown. Jobs that\n"+
				"were skipped because of this one wait for it again, and run if it succeeds.\n\n"+
				"The command returns immediately. To wait for the result, run\n"+
				"`slipway jobs wait`.",
			s.changeJob("Retrying ", (*client.Client).RetryJob)),
	)
	return c
}

// jobCommand returns a command for one job.
func (s CLI) jobCommand(name, short, long string, do jobAction) *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: name + " JOB", Short: short, Long: long, Args: shell.Between(1, 1), Names: shell.JobNames,
		Example: "  slipway jobs " + name + " JABCDEFGHIJ",
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			j, err := c.Rack.Job(ctx, c.App, api.JobID(c.Args[0]))
			if err != nil {
				return err
			}
			return do(ctx, c.Rack, j)
		}),
	})
}

func (s CLI) changeJob(
	what string, change func(*client.Client, context.Context, api.AppName, api.JobID) (api.JobInfo, error),
) jobAction {
	return func(ctx context.Context, rack *client.Client, j api.JobInfo) error {
		err := s.Step(what+string(j.ID), func() (_ string, err error) {
			j, err = change(rack, ctx, j.App, j.ID)
			return "", err
		})
		if err != nil {
			return err
		}
		return s.Print(j, shell.Nothing)
	}
}

func (s CLI) listJobs(ctx context.Context, c shell.Call) error {
	jobs, err := c.Rack.Jobs(ctx, c.App)
	if err != nil {
		return err
	}
	return s.Print(jobs, func() error {
		var rows [][]string
		for _, j := range jobs {
			rows = append(rows, []string{string(j.ID), string(j.Name), string(j.Status), taskCounts(j), s.Ago(j.Created),
				shell.Cut(shell.OneLine(cmp.Or(j.Cause, j.Wait.Text)), 80)})
		}
		return s.Table([]string{"ID", "NAME", "STATUS", "TASKS", "CREATED", "WHY"}, rows)
	})
}

// taskCounts returns a text such as "7/10 succeeded, 1 failed, 2 running".
func taskCounts(j api.JobInfo) string {
	text := fmt.Sprintf("%d/%d succeeded", j.Succeeded, j.Tasks)
	if j.Failed > 0 {
		text += fmt.Sprintf(", %d failed", j.Failed)
	}
	if j.Running > 0 {
		text += fmt.Sprintf(", %d running", j.Running)
	}
	return text
}

// failuresShown is how many failed tasks are printed.
const failuresShown = 10

func (s CLI) printJob(j api.JobInfo) error {
	about := func(t time.Time) string {
		if t.IsZero() {
			return ""
		}
		return "about " + t.UTC().Format(shell.StampLayout)
	}
	var fields []string
	for _, f := range [][2]string{
		{"Id", string(j.ID)}, {"Name", string(j.Name)}, {"Status", string(j.Status)}, {"Cause", j.Cause},
		{"Command", j.Command}, {"Given", strings.Join(j.Given, ", ")}, {"Tasks", taskCounts(j)}, {"Waits", j.Wait.Text},
		{"Succeeded", shell.Cut(j.SucceededTasks, 200)}, {"Failed", shell.Cut(j.FailedTasks, 200)},
		{"Tries", fmt.Sprintf("%d for each task; %d were repeated, %d interrupted", j.Tries, j.Retried, j.Interrupted)},
		{"Each", fmt.Sprintf("%s, %s, at most %s", j.CPU, j.Memory, shell.FormatDuration(j.Timeout))},
		{"Longest", extremeText(&j, j.Longest, shell.FormatDuration(j.Longest.Took))},
		{"Largest", extremeText(&j, j.Largest, j.Largest.PeakMemory.String())}, {"Memory", killedText(&j)},
		{"Queue", string(j.Queue)}, {"Pool", string(j.Pool)}, {"Service", string(j.Service)}, {"Image", j.Image},
		{"Release", string(j.Release)}, {"After", api.JoinJobs(append([]api.JobID{j.After}, j.AlsoAfter...))},
		{"Key", j.Key},
		{"Created", s.Ago(j.Created) + " by " + cmp.Or(prefixed("timer ", string(j.Timer)), j.Author)},
		{"Started", s.Ago(j.Started)}, {"Ended", s.Ago(j.Ended)},
		{"Starts", about(j.Estimate.Start)}, {"Ends", about(j.Estimate.End)}, {"Estimate", j.Estimate.Note},
	} {
		if f[1] != "" {
			fields = append(fields, f[0], shell.OneLine(f[1]))
		}
	}
	if err := cmp.Or(s.PrintFields(fields...), s.printTries(j.Tried)); err != nil || len(j.Failures) == 0 {
		return err
	}
	return s.Println("\n" + failuresText(j))
}

// extremeText names the try of a job that has the most of something; "" if it has only one task.
func extremeText(j *api.JobInfo, try api.TaskTry, most string) string {
	if try.Process == "" || j.Tasks == 1 {
		return ""
	}
	return fmt.Sprintf("%s, task %d on node %s", most, try.Task, try.Node)
}

// killedText says that tasks ran on after a kill for lack of memory; "" if none did.
func killedText(j *api.JobInfo) string {
	if j.Killed == 0 {
		return ""
	}
	return fmt.Sprintf("in %d of its tries, the kernel killed a process for lack of memory; their results may be incomplete",
		j.Killed)
}

// triesShown is how many tries are printed, the last ones.
const triesShown = 20

func (s CLI) printTries(all []api.TaskTry) error {
	if len(all) == 0 {
		return nil
	}
	var rows [][]string
	for _, t := range all[max(0, len(all)-triesShown):] {
		result, took, peak := string(t.Result), "", ""
		if t.Result == api.TaskFailed && t.Exit != 0 {
			result += fmt.Sprintf(" (exit %d)", t.Exit)
		}
		if t.Kills > 0 {
			result += ", a part was killed"
		}
		if !t.Started.IsZero() {
			took = shell.FormatDuration(t.Took)
		}
		if t.PeakMemory > 0 {
			peak = t.PeakMemory.String()
		}
		rows = append(rows,
			[]string{strconv.Itoa(t.Task), strconv.Itoa(t.Try), string(t.Process), t.Node, result, took, peak})
	}
	if err := s.Println(""); err != nil {
		return err
	}
	return s.Table([]string{"TASK", "TRY", "PROCESS", "NODE", "RESULT", "TIME", "PEAK MEMORY"}, rows)
}

// prefixed returns a text with a prefix, or "" if it is empty.
func prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// failuresText describes the first failed tasks of a job, with their last lines.
func failuresText(j api.JobInfo) string {
	var lines []string
	for _, f := range j.Failures[:min(len(j.Failures), failuresShown)] {
		lines = append(lines, fmt.Sprintf("task %d, try %d%s: %s", f.Task, f.Try, prefixed(", on node ", f.Node),
			shell.OneLine(f.Message)))
		for _, line := range f.Lines {
			lines = append(lines, "  "+shell.OneLine(line))
		}
	}
	return strings.Join(lines, "\n")
}

func (s CLI) jobsLogsCommand() *cobra.Command {
	var c *cobra.Command
	var task int
	var follow, noFollow bool
	c = s.jobCommand("logs", "Print a job's logs",
		"Print the output of a job's tasks, from all their tries. The output is\n"+
			"available for as long as the nodes keep the logs.",
		func(ctx context.Context, rack *client.Client, j api.JobInfo) error {
			q := api.LogQuery{App: j.App, Job: j.ID, Previous: true, Follow: follow}
			if follow && noFollow {
				return shell.Usage("use either --follow or --no-follow")
			}
			if c.Flags().Changed("task") {
				q.Task = &task
				if task < 0 || task >= j.Tasks {
					return shell.Usage("job %s has the tasks 0 to %d, not %d", j.ID, j.Tasks-1, task)
				}
			}
			return s.jobLogs(ctx, rack, q, func(lines []api.LogLine) error {
				for i := range lines {
					if l := &lines[i]; l.Task != nil && !s.JSON {
						l.Service = api.ServiceName("task-" + strconv.Itoa(*l.Task))
					}
				}
				return s.printLines(lines, false)
			})
		})
	c.Flags().IntVar(&task, "task", 0, "show only this task")
	c.Flags().BoolVarP(&follow, "follow", "f", false, "follow new log lines until the job finishes")
	c.Flags().BoolVar(&noFollow, "no-follow", false, "do not follow new log lines (the default)")
	return c
}

// jobLogs reads the lines of a job. After a reconnect, it goes on behind the last one. It records that in q.After,
// unless that is nil.
func (s CLI) jobLogs(ctx context.Context, rack *client.Client, q api.LogQuery, see func([]api.LogLine) error) error {
	if q.After == nil {
		q.After = map[string]api.LogMark{}
	}
	return s.Retry(ctx, q.Follow, func(heard func()) error {
		return rack.Logs(ctx, q, func(lines []api.LogLine) error {
			heard()
			for i := range lines {
				if l := &lines[i]; l.Seq > 0 && l.Dropped == 0 {
					q.After[l.Log()] = api.LogMark{At: l.At, Seq: l.Seq}
				}
			}
			return see(lines)
		})
	})
}
