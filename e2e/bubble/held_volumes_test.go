package bubble

import "testing"

func TestAWorkerSharesTheVolumeOfItsPath(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		files := sourceFiles{"Dockerfile": plainDockerfile, "Procfile": "web: serve\nworker: work\n"}
		r.deploySource("shop", files)
		r.types("slipway volumes add /app/user-uploads -a shop")
		before := r.dataInUse()
		r.types("slipway volumes add /app/user-uploads --service worker -a shop")
		files["Procfile"] += "mailer: mail\n"
		r.deploySource("shop", files)
		r.types("slipway volumes add /app/user-uploads --service mailer -a shop")
		if after := r.dataInUse(); after != before || before == "" {
			t.Errorf("the app uses\n%s\nwant\n%s", after, before)
		}
		if web, worker := r.newest("shop", "web"), r.newest("shop", "worker"); web.Node != worker.Node {
			t.Errorf("web runs on %s, and the worker on %s", web.Node, worker.Node)
		}
	})
}
