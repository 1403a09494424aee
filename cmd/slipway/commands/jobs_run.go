package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/source"
)

// jobFlags are the flags of jobs run.
type jobFlags struct {
	api.JobRequest
	timeout, deadline shell.Period
	memory            string
	env, after        []string
	detach            bool
}

func (s CLI) jobsRunCommand() *cobra.Command {
	f, dir := &jobFlags{}, ""
	var c *cobra.Command
	c = s.NewCommand(shell.Command{
		Use: "run [NAME [PARAMETER=VALUE...] | DIR] [-- COMMAND...]", Short: "Run a job", Args: shell.Between(0, -1),
		Long: "Run a batch job. The job can be defined in the manifest, or run from an image\n" +
			"(--image) or from a directory with a Dockerfile. Write a directory as . or\n" +
			"include a slash. A job from an image or a directory gets the app's environment\n" +
			"variables, even if the app has never been deployed.\n\n" +
			"For a job with one task, you see the task's output, and the command exits with\n" +
			"the task's exit code. For a job with several tasks, you see the progress, and\n" +
			"the exit code is 0 only if all tasks succeeded. If any output was lost, the\n" +
			"command prints a warning and exits with a non-zero code. The job continues even\n" +
			"if you press Ctrl-C. Tasks do not receive standard input.\n\n" +
			"Each task gets the variables SLIPWAY_JOB, SLIPWAY_TASK (counting from 0),\n" +
			"SLIPWAY_TASKS and SLIPWAY_TRY (counting from 1).",
		Example: "  slipway jobs run resize BUCKET=photos\n  slipway jobs run --image alpine --tasks 100 -- sh -c 'echo $SLIPWAY_TASK'\n" +
			"  slipway jobs run ./train --gpu 1 --memory 16GiB --detach",
		Check: func(_ context.Context, args []string) (err error) {
			dir, err = f.read(c.Flags(), args)
			return err
		},
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error { return s.runJob(ctx, c.Rack, c.App, f, dir) }),
	})
	flags := c.Flags()
	flags.StringVar(&f.Image, "image", "", "run this image")
	flags.StringVar((*string)(&f.Name), "name", "", "name for a job that runs an image or a directory")
	flags.IntVar(&f.Tasks, "tasks", 0, "number of tasks (default 1)")
	flags.IntVar(&f.Parallel, "parallel", 0, "maximum number of tasks that run at once (default: as many as fit)")
	flags.IntVar(&f.Tries, "tries", 0, "maximum number of tries for each task (default 1)")
	flags.Var(&f.timeout, "timeout", "timeout for each try; 0s uses the manifest's timeout, or 24h")
	flags.Var(&f.deadline, "deadline",
		"timeout for the whole job, including waiting; 0s uses the manifest's deadline, or no limit")
	flags.Var((*shell.CPU)(&f.CPU), "cpu", "CPU for each task: "+shell.CPUUsage)
	flags.StringVar(&f.memory, "memory", "", "memory for each task, such as 512 or 2GiB")
	flags.IntVar(&f.GPUs, "gpu", 0, "GPUs for each task")
	flags.StringVar((*string)(&f.Pool), "pool", "", "the pool whose nodes run the tasks")
	flags.StringArrayVarP(&f.env, "env", "e", nil, "set an environment variable, as NAME=VALUE; may be repeated")
	flags.StringVar((*string)(&f.Queue), "queue", "", "queue to run the job in")
	flags.StringArrayVar(&f.after, "after", nil,
		"start after this other job succeeds; skip if it does not; may be repeated")
	flags.StringVar(&f.Key, "key", "",
		"idempotency key; if a job already has this key, use that job instead of creating one")
	flags.BoolVarP(&f.detach, "detach", "d", false, "do not wait for the job")
	return c
}

// read completes the request, and returns the directory to build; "" for none.
func (f *jobFlags) read(flags *pflag.FlagSet, args []string) (dir string, err error) {
	for _, count := range []struct {
		name    string
		n, most int
	}{{"tasks", f.Tasks, api.TasksMax}, {"parallel", f.Parallel, api.TasksMax}, {"tries", f.Tries, api.TriesMax}} {
		if flags.Changed(count.name) && (count.n < 1 || count.n > count.most) {
			return "", shell.Usage("--%s must be from 1 to %d, got %d", count.name, count.most, count.n)
		}
	}
	f.Timeout, f.Deadline = time.Duration(f.timeout), time.Duration(f.deadline)
	if f.memory != "" {
		if f.Memory, err = shell.ParseMemory(f.memory); err != nil {
			return "", err
		}
	}
	if f.Env, err = shell.NamedValues("--env", f.env); err != nil {
		return "", err
	}
	if err := f.readAfter(); err != nil {
		return "", err
	}
	if dash := flags.ArgsLenAtDash(); dash >= 0 {
		if f.Command, err = commandLine(args[dash:]); err != nil {
			return "", err
		}
		args = args[:dash]
	}
	switch isDir := len(args) > 0 && (args[0] == "." || args[0] == ".." || strings.ContainsAny(args[0], `/\`)); {
	case f.Image != "" && len(args) > 0, isDir && len(args) > 1:
		return "", shell.Usage("write the command behind --, and variables as --env NAME=VALUE")
	case f.Image != "":
	case len(args) == 0:
		return "", shell.Usage("name a job of the manifest, a directory such as ./work, or --image IMAGE")
	case isDir:
		return args[0], f.nameAfter(args[0])
	case f.Name != "":
		return "", shell.Usage("a job of the manifest has its name; --name is for an image or a directory")
	default:
		f.Name = api.JobName(args[0])
		f.Parameters, err = shell.NamedValues("a parameter", args[1:])
	}
	return "", err
}

// readAfter puts the values of --after into the request. An empty one is usually the output of a command that failed.
func (f *jobFlags) readAfter() error {
	for i, id := range f.after {
		switch {
		case id == "":
			return shell.Usage("--after is empty; give it the ID of a job, or leave it out")
		case i == 0:
			f.After = api.JobID(id)
		default:
			f.AlsoAfter = append(f.AlsoAfter, api.JobID(id))
		}
	}
	return nil
}

// nameAfter checks a directory, and gives its name to the job if that has none.
func (f *jobFlags) nameAfter(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "Dockerfile")); err != nil {
		return shell.Usage("%s has no Dockerfile; write one, or use --image", dir)
	}
	whole, err := filepath.Abs(dir)
	if name := filepath.Base(whole); f.Name == "" && api.CheckName("job", name) == nil {
		f.Name = api.JobName(name)
	}
	return err
}

func (s CLI) runJob(ctx context.Context, rack *client.Client, app api.AppName, f *jobFlags, dir string) (err error) {
	if shell.InputGiven(s.In) {
		return shell.Usage("no job was started, because a job does not receive standard input; " +
			"to pipe data into a command, use: slipway run")
	}
	m := source.ManifestFile{Name: "Dockerfile", Text: "services: {job: {build: .}}"}
	if dir != "" {
		err = cmp.Or(s.CheckGuess(ctx, rack, app, "."), m.ScreenSecrets(ctx, s.Shell, source.Request{Dir: dir}))
	}
	if err == nil && (dir != "" || f.Image != "") {
		err = s.EnsureApp(ctx, rack, app)
	}
	if err == nil && dir != "" {
		f.Source, err = source.Send(ctx, s.Shell, rack, app, dir, m, nil)
	}
	if err != nil {
		return err
	}
	j, err := rack.RunJob(ctx, app, f.JobRequest)
	if err != nil {
		return err
	}
	if j.Existed {
		fmt.Fprintf(s.Err, "job %s exists already with this key, created %s; nothing new runs\n", j.ID, s.Ago(j.Created))
	}
	if !s.warnOfInput() {
		defer func() { // the program that writes to the pipe may be slow
			if s.warnOfInput() && shell.InputGiven(s.In) {
				err = cmp.Or[error](err, &shell.ExitError{Code: shell.ExitFailure})
			}
		}()
	}
	if f.detach {
		return s.Print(j, func() error { return s.Println(string(j.ID)) })
	}
	fmt.Fprintf(s.Err, "job %s: %s\n", j.ID, shell.Count(j.Tasks, "task"))
	return s.waitJob(ctx, rack, j, j.Tasks == 1 && !s.JSON)
}

// warnOfInput prints a warning if data waits on standard input, and reports whether it has.
func (s CLI) warnOfInput() bool {
	waits := shell.InputWaits(s.In)
	if waits {
		fmt.Fprintln(s.Err, "WARNING: a job does not receive standard input; to pipe data into a command, use: slipway run")
	}
	return waits
}

// waitJob shows the progress of a job, and perhaps its output, until it has ended. Its error has the exit code.
func (s CLI) waitJob(ctx context.Context, rack *client.Client, j api.JobInfo, output bool) error {
	id, app := j.ID, j.App
	bar := &jobProgress{cli: s, drawn: s.Screen(s.Err) != nil && !output, quiet: output}
	printed := make(chan error, 1)
	reading, cancel := context.WithCancel(ctx)
	defer cancel()
	if output {
		go func(j api.JobInfo) { printed <- s.printTaskOutput(reading, rack, j, bar) }(j)
	} else {
		printed <- nil
	}
	var last atomic.Pointer[api.JobInfo]
	work := appWork(app, "job", "jobs wait "+string(id), "jobs cancel "+string(id))
	work.What, work.Blocked = "job "+string(id), func() string { return blockedJob(last.Load()) }
	err := s.FollowStream(ctx, work, true, func(ctx context.Context, heard func()) (err error) {
		j, err = rack.WaitJob(ctx, app, id, func(now api.JobInfo) {
			heard()
			last.Store(&now)
			bar.show(now)
		})
		return err
	})
	if err != nil {
		cancel()
	}
	lost := <-printed
	bar.clear()
	if err != nil {
		return err
	}
	err = s.endJob(j)
	if lost == nil || err != nil && errors.Is(lost, errNoLog) {
		return err
	}
	fmt.Fprintf(s.Err, "WARNING: the output of job %s is incomplete or altered: %s\n", id, shell.OneLine(lost.Error()))
	return cmp.Or[error](err, &shell.ExitError{Code: shell.ExitFailure})
}

// blockedJob says why no node can ever take the tasks of a job; "" if they run or wait their turn. j may be nil.
func blockedJob(j *api.JobInfo) string {
	if j == nil || j.Running > 0 || j.Wait.Kind != api.WaitNode {
		return ""
	}
	return fmt.Sprintf("job %s: %s", j.ID, j.Wait.Text)
}

// endJob prints the result of a job, and returns it as an error unless it has succeeded.
func (s CLI) endJob(j api.JobInfo) error {
	if err := s.Print(j, shell.Nothing); err != nil {
		return err
	}
	for _, text := range j.Warnings {
		fmt.Fprintf(s.Err, "WARNING: %s\n", shell.OneLine(text))
	}
	if j.Status == api.JobSucceeded {
		fmt.Fprintf(s.Err, "job %s: %s\n", j.ID, taskCounts(j))
		return nil
	}
	code := shell.ExitFailure
	if j.Tasks == 1 && len(j.Failures) == 1 && j.Failures[0].Exit != nil && *j.Failures[0].Exit != 0 {
		code = *j.Failures[0].Exit
	} else if len(j.Failures) > 0 && j.Tasks > 1 {
		fmt.Fprintln(s.Err, failuresText(j))
	}
	fmt.Fprintf(s.Err, "job %s %s: %s\n", j.ID, j.Status, shell.Clean(j.Cause))
	return &shell.ExitError{Code: code}
}
