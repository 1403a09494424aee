package commands

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) queuesCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "queues", Short: "List and change queues", Run: s.OnRack(s.listQueues),
		Long: "List the rack's job queues. A queue's limits apply to the tasks of all its jobs\n" +
			"combined.",
		Example: "  slipway jobs queues\n  slipway jobs queues set images --tasks 50",
	})
	c.AddCommand(s.setQueueCommand(), s.NewCommand(shell.Command{
		Use: "remove QUEUE", Short: "Remove a queue", Args: shell.Between(1, 1),
		Loss: shell.Loses("The rack forgets the limits of queue %s."),
		Long: "Remove a queue that has no waiting or running jobs. For the queue named\n" +
			"default, this only removes its limits.",
		Example: "  slipway jobs queues remove images",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			err := s.Step("Removing "+c.Args[0], func() (string, error) {
				return "", c.Rack.RemoveQueue(ctx, api.QueueName(c.Args[0]))
			})
			if err != nil {
				return err
			}
			return s.Print(api.Queue{Name: api.QueueName(c.Args[0])}, shell.Nothing)
		}),
	}))
	return c
}

func (s CLI) listQueues(ctx context.Context, c shell.Call) error {
	queues, err := c.Rack.Queues(ctx)
	if err != nil {
		return err
	}
	return s.Print(queues, func() error {
		var rows [][]string
		for _, q := range queues {
			rows = append(rows, []string{string(q.Name), strconv.Itoa(q.Priority), usedOf(q.Running, q.Tasks),
				strconv.Itoa(q.Waiting), usedOf(q.Used.CPU, q.CPU), usedOf(q.Used.Memory, q.Memory),
				map[bool]string{true: strconv.Itoa(q.PerNode)}[q.PerNode > 0]})
		}
		return s.Table([]string{"QUEUE", "PRIORITY", "RUNNING", "WAITING", "CPU", "MEMORY", "PER NODE"}, rows)
	})
}

// usedOf returns a use with its limit, if it has one.
func usedOf[T ~int | ~int64](used, limit T) string {
	if limit == 0 {
		return fmt.Sprint(used)
	}
	return fmt.Sprint(used, " of ", limit)
}

func (s CLI) setQueueCommand() *cobra.Command {
	var q api.Queue
	var memory string
	c := s.NewCommand(shell.Command{
		Use: "set QUEUE", Short: "Create a queue, or replace its limits", Args: shell.Between(1, 1),
		Long: "Create a queue, or replace all of an existing queue's limits. Any limit that\n" +
			"you omit is removed. Running tasks are not affected.",
		Example: "  slipway jobs queues set images --tasks 50 --per-node 4\n  slipway jobs queues set urgent --priority 10",
		Check: func(_ context.Context, args []string) (err error) {
			q.Name = api.QueueName(args[0])
			if memory != "" {
				q.Memory, err = shell.ParseMemory(memory)
			}
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			err := s.Step("Setting "+c.Args[0], func() (string, error) { return "", c.Rack.PutQueue(ctx, q) })
			if err != nil {
				return err
			}
			return s.Print(q, shell.Nothing)
		}),
	})
	c.Flags().IntVar(&q.Tasks, "tasks", 0, "maximum number of tasks that run at once")
	c.Flags().Var((*shell.CPU)(&q.CPU), "cpu", "total CPU that the tasks can reserve: "+shell.CPUUsage)
	c.Flags().StringVar(&memory, "memory", "", "total memory that the tasks can reserve, such as 64GiB")
	c.Flags().IntVar(&q.PerNode, "per-node", 0, "maximum number of tasks on one node")
	c.Flags().IntVar(&q.Priority, "priority", 0,
		"from -100 to 100; tasks in a queue with a higher priority start first")
	return c
}
