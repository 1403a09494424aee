// Shop counts visits and takes orders. It is one program, with a command for each service, hook and timer.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/gomodule/redigo/redis"
	"github.com/jackc/pgx/v5/pgxpool"
)

type shop struct {
	database *pgxpool.Pool
	cache    *redis.Pool
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	s, err := open(ctx)
	if err != nil {
		log.Fatal(err)
	}
	commands := map[string]func(context.Context) error{"web": s.web, "worker": s.worker,
		"migrate": s.migrate, "report": s.report, "picture": storePicture}
	run := commands[os.Args[min(1, len(os.Args)-1)]]
	if run == nil {
		log.Fatal("usage: shop web|worker|migrate|report|picture")
	}
	if err := run(ctx); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

// open connects to the databases, whose URLs are in the variables that the links in the manifest set.
func open(ctx context.Context) (*shop, error) {
	database, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return nil, fmt.Errorf("DATABASE_URL: %w", err)
	}
	return &shop{database, &redis.Pool{MaxIdle: 10, DialContext: func(ctx context.Context) (redis.Conn, error) {
		return redis.DialURLContext(ctx, os.Getenv("CACHE_URL"))
	}}}, nil
}

// redis sends one command to redis.
func (s *shop) redis(ctx context.Context, command string, args ...any) (any, error) {
	conn, err := s.cache.GetContext(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return redis.DoContext(conn, ctx, command, args...)
}

// migrate runs once in each deployment, before the processes of the new release start.
func (s *shop) migrate(ctx context.Context) error {
	_, err := s.database.Exec(ctx, `SET lock_timeout = '5s';
		CREATE TABLE IF NOT EXISTS visits (at timestamptz NOT NULL DEFAULT now());
		CREATE TABLE IF NOT EXISTS orders (id bigserial PRIMARY KEY, item text NOT NULL, sent timestamptz)`)
	if err == nil {
		log.Print("the tables are there")
	}
	return err
}

func (s *shop) web(ctx context.Context) error {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /health", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("GET /{$}", s.visit)
	mux.HandleFunc("GET /pictures/{item}", showPicture)
	mux.HandleFunc("POST /orders", s.order)
	server := &http.Server{Addr: ":" + os.Getenv("PORT"), Handler: mux}
	go func() {
		<-ctx.Done()
		_ = server.Shutdown(context.Background()) // the rack allows 30 s
	}()
	if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// visit counts a visit in both databases, and puts the counts into the page.
func (s *shop) visit(w http.ResponseWriter, r *http.Request) {
	var all int
	err := s.database.QueryRow(r.Context(),
		`WITH new AS (INSERT INTO visits DEFAULT VALUES) SELECT count(*) + 1 FROM visits`).Scan(&all)
	cached, err2 := redis.Int(s.redis(r.Context(), "INCR", "visits"))
	page, err3 := os.ReadFile("page.html") // each time, so that an edit shows at once
	if err := errors.Join(err, err2, err3); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	counts := map[string]int{"database": all, "cache": cached}
	fmt.Fprint(w, os.Expand(string(page), func(name string) string { return fmt.Sprint(counts[name]) }))
}

// order saves an order and notifies the worker.
func (s *shop) order(w http.ResponseWriter, r *http.Request) {
	var id int
	err := s.database.QueryRow(r.Context(), `INSERT INTO orders (item) VALUES ($1) RETURNING id`,
		r.FormValue("item")).Scan(&id)
	if err == nil {
		_, err = s.redis(r.Context(), "LPUSH", "orders", id)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	fmt.Fprintf(w, "order %d\n", id)
}

// worker sends the orders, writes a receipt for each to its volume, and tells the owner.
func (s *shop) worker(ctx context.Context) error {
	for {
		next, err := redis.Strings(s.redis(ctx, "BRPOP", "orders", 5)) // waits up to 5 s
		if errors.Is(err, redis.ErrNil) {
			continue
		}
		if err != nil {
			return err
		}
		var item string
		err = s.database.QueryRow(ctx, `UPDATE orders SET sent = now() WHERE id = $1 RETURNING item`, next[1]).Scan(&item)
		if err == nil {
			err = os.WriteFile("/receipts/"+next[1], []byte(item+"\n"), 0o644)
		}
		if err != nil {
			return err
		}
		if err := tellOwner(next[1], item); err != nil {
			log.Printf("no mail for order %s: %v", next[1], err)
		}
		log.Printf("sent order %s: %s", next[1], item)
	}
}

// report is run by the timer.
func (s *shop) report(ctx context.Context) error {
	var visits, sent int
	err := s.database.QueryRow(ctx,
		`SELECT (SELECT count(*) FROM visits), (SELECT count(*) FROM orders WHERE sent IS NOT NULL)`).Scan(&visits, &sent)
	if err == nil {
		log.Printf("%d visits, %d orders sent", visits, sent)
	}
	return err
}
