// Command writer adds rows to the database at DATABASE_URL over one connection, as the pool of an app does. For each
// row that is acknowledged, it writes a line to a file in the directory that is its argument: the row, the timeline of
// the primary, and when it was sent and acknowledged.
//
// It waits for an answer for ever, unless PATIENCE is a duration. So it hangs if nobody resets its connection.
//
// With the arguments "hog", a variable and a number, it keeps so many connections to the URL in that variable instead,
// as a pool does, until its input ends.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// pause is the time between two rows, and between two attempts to connect.
const pause = 50 * time.Millisecond

func main() {
	if os.Args[1] == "hog" {
		hog(os.Getenv(os.Args[2]), os.Args[3])
		return
	}
	name := fmt.Sprint(os.Getenv("PROCESS"), "-", time.Now().UnixNano())
	acks, err := os.Create(filepath.Join(os.Args[1], name))
	if err != nil {
		log.Fatal(err)
	}
	w := &writer{name: name, acks: acks, patience: 24 * time.Hour}
	if patience, err := time.ParseDuration(os.Getenv("PATIENCE")); err == nil {
		w.patience = patience
	}
	for last := ""; ; time.Sleep(pause) { // it ends with a signal
		if err := w.session(); err.Error() != last {
			last = err.Error()
			log.Print(last)
		}
	}
}

func hog(url, count string) {
	n, err := strconv.Atoi(count)
	if err != nil {
		log.Fatal(err)
	}
	for range n {
		go func() { // ends with the program
			for ; ; time.Sleep(20 * pause) { // as a pool tries again
				if conn, err := pgconn.Connect(context.Background(), url); err == nil {
					_ = conn.WaitForNotification(context.Background()) // none comes, so it returns when the connection ends
					conn.Conn().Close()
				}
			}
		}()
	}
	_, _ = io.Copy(io.Discard, os.Stdin) // only its end matters
}

type writer struct {
	name     string
	acks     *os.File
	patience time.Duration
	rows     int
}

// session adds rows until its connection fails.
func (w *writer) session() error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	conn, err := pgconn.Connect(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer conn.Conn().Close()
	for ; ; time.Sleep(pause) { // the load of an app, not a benchmark
		w.rows++
		row, sent := fmt.Sprint(w.name, "-", w.rows), time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), w.patience)
		results, err := conn.Exec(ctx, "INSERT INTO entries VALUES ('"+row+
			"') RETURNING substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)").ReadAll()
		cancel()
		if err != nil {
			return err
		}
		_, err = fmt.Fprintln(w.acks, row, string(results[0].Rows[0][0]), sent.UnixNano(), time.Now().UnixNano())
		if err != nil {
			log.Fatal(err)
		}
	}
}
