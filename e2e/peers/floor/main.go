// Command floor is Go's HTTP/2 server answering by itself, which is what a proxy on that server costs before it
// forwards anything. Without a certificate it speaks HTTP/2 in the clear, as a gRPC backend.
//
//	floor ADDRESS DIRECTORY [CERTIFICATE]
//
// It serves the files of the directory from memory, and answers a POST with the file "message" as a gRPC reply.
package main

import (
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
)

func main() {
	files, err := load(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	server := &http.Server{Addr: os.Args[1], Handler: files}
	if len(os.Args) > 3 {
		log.Fatal(server.ListenAndServeTLS(os.Args[3], os.Args[3]))
	}
	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	log.Fatal(server.ListenAndServe())
}

// site has the responses by path.
type site map[string][]byte

func load(dir string) (site, error) {
	files := site{}
	for path, name := range map[string]string{"/": "page", "/large": "large", "/message": "message"} {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		files[path] = content
	}
	return files, nil
}

// ServeHTTP implements http.Handler.
func (s site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header()["Content-Type"] = []string{"application/grpc"}
		w.Header()["Trailer"] = []string{"Grpc-Status"}
		w.Header()["Content-Length"] = nil // gRPC servers send none
		_, _ = w.Write(s["/message"])
		w.Header()["Grpc-Status"] = []string{"0"}
		return
	}
	w.Header()["Content-Type"] = []string{"text/plain"}
	w.Header()["Content-Length"] = []string{strconv.Itoa(len(s[r.URL.Path]))}
	_, _ = w.Write(s[r.URL.Path])
}
