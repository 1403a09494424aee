// Command app is the small web app of e2e/small. It shows its version, stores rows in Postgres, and grows on request.
package main

import (
	"fmt"
	"log"
	"net/http"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
)

func main() {
	version, _ := os.ReadFile("/version") // only builds add it
	var db database
	app := "'" + os.Getenv("APP") + "'" // so that no other app's rows pass for its own
	http.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, "%s version %s", os.Getenv("APP"), version)
	})
	http.HandleFunc("/count", db.handle("SELECT count(*) FROM notes WHERE app = "+app))
	http.HandleFunc("POST /add", db.handle(`WITH added AS (
		INSERT INTO notes SELECT `+app+`, repeat(md5(random()::text), 30) FROM generate_series(1, 500) RETURNING 1)
		SELECT count(*) FROM added`))
	// The row in this unlogged table is lost when Postgres recovers from a crash, even that of one backend.
	http.HandleFunc("/mark", db.handle("INSERT INTO marks VALUES (1) RETURNING 1"))
	http.HandleFunc("/marked", db.handle("SELECT count(DISTINCT mark) FROM marks"))
	// This row makes every restore take a few seconds longer.
	http.HandleFunc("/delay", db.handle("INSERT INTO delays VALUES (8) RETURNING 1"))
	http.HandleFunc("/grow/{mib}", func(_ http.ResponseWriter, r *http.Request) {
		mib, _ := strconv.Atoi(r.PathValue("mib")) // nothing grows without a number
		go grow(mib)
	})
	http.HandleFunc("/hold/{mib}", func(_ http.ResponseWriter, r *http.Request) { // at full speed, and for good
		mib, _ := strconv.Atoi(r.PathValue("mib"))
		for range mib {
			takeMiB()
		}
	})
	if len(os.Args) > 1 { // as a build step or a one-off
		mib, _ := strconv.Atoi(os.Args[1])
		grow(mib)
		return
	}
	log.Fatal(http.ListenAndServe(":3000", nil))
}

// grow takes 50 MiB of memory a second up to a size, holds it for 20 seconds, and gives it back.
func grow(mib int) {
	for range mib {
		defer syscall.Munmap(takeMiB())
		time.Sleep(20 * time.Millisecond)
	}
	fmt.Println("grown")
	time.Sleep(20 * time.Second)
}

func takeMiB() []byte {
	const flags = syscall.MAP_ANON | syscall.MAP_PRIVATE | syscall.MAP_POPULATE
	piece, err := syscall.Mmap(-1, 0, 1<<20, syscall.PROT_READ|syscall.PROT_WRITE, flags)
	if err != nil {
		log.Fatal(err)
	}
	return piece
}

// database keeps one connection open, like the pool of a quiet app.
type database struct {
	mu   sync.Mutex
	conn *pgx.Conn
}

const schema = "CREATE TABLE IF NOT EXISTS notes (app text, note text);" +
	"CREATE UNLOGGED TABLE IF NOT EXISTS marks (mark int);" +
	"CREATE TABLE IF NOT EXISTS delays (seconds int CHECK (pg_sleep(seconds) IS NOT NULL))"

// handle returns a handler that answers with the number that a query returns.
func (d *database) handle(query string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		d.mu.Lock()
		defer d.mu.Unlock()
		var n int
		var err error
		if d.conn == nil || d.conn.Ping(r.Context()) != nil {
			if d.conn, err = pgx.Connect(r.Context(), os.Getenv("DATABASE_URL")); err == nil {
				_, err = d.conn.Exec(r.Context(), schema)
			}
		}
		if err == nil {
			err = d.conn.QueryRow(r.Context(), query).Scan(&n)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		fmt.Fprint(w, n)
	}
}
