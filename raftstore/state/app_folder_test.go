package state

import (
	"testing"

	"slipway/api"
)

func (s *story) renameApp(from, to api.AppName) {
	s.do("ann", BeginRename{App: from, Rename: api.Rename{To: to}})
	s.do("ann", RenameApp{App: from})
}

func wantFolders(t *testing.T, s *story, want map[api.AppName]api.AppName) {
	t.Helper()
	s.restart()
	for app, folder := range want {
		if a, _ := s.View().App(app); a.OwnFolder() != folder {
			t.Errorf("app %s has the folder %q, want %q", app, a.OwnFolder(), folder)
		}
	}
}

// Apps keep the folders that they had in format 13. Until the format is raised, Apply acts as the released version does.
func TestFoldersSurviveTheUpgrade(t *testing.T) {
	s := newStory(t, FormatV05-1)
	s.do("ann", PutTeam{Team: api.Team{Name: "red"}, New: true})
	s.do("ann", CreateApp{App: api.App{Name: "shop", Team: "red"}})
	s.create("ann", "billing")
	s.renameApp("billing", "payments")
	s.do("ann", RaiseFormat{To: FormatV05})
	s.do("ann", CreateApp{App: api.App{Name: "blog", Team: "red"}})
	s.create("ann", "billing")
	wantFolders(t, s, map[api.AppName]api.AppName{"shop": "shop", "payments": "payments", "blog": "", "billing": ""})
}

func TestTheFolderOfADeletedAppStaysWithItsTeam(t *testing.T) {
	for team, folder := range map[api.TeamName]api.AppName{"red": "shop", "blue": "", "": ""} {
		s := newStory(t, FormatNewest)
		s.do("ann", PutTeam{Team: api.Team{Name: "red"}, New: true})
		s.do("ann", PutTeam{Team: api.Team{Name: "blue"}, New: true})
		s.create("ann", "shop")
		s.do("ann", MoveApp{App: "shop", Team: "red"})
		s.remove("shop")
		s.do("ann", CreateApp{App: api.App{Name: "shop", Team: team}})
		wantFolders(t, s, map[api.AppName]api.AppName{"shop": folder})
	}
}

func TestARenamedAppKeepsItsFirstFolder(t *testing.T) {
	s := newStory(t, FormatNewest)
	s.create("ann", "one")
	s.renameApp("one", "two")
	s.renameApp("two", "three")
	s.create("ann", "one")
	s.create("ann", "two")
	wantFolders(t, s, map[api.AppName]api.AppName{"one": "", "two": "two", "three": "one"})
}
