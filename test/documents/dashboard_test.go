package documents

import (
	"encoding/json"
	"testing"
)

func TestEveryPanelOfTheDashboardIsDescribed(t *testing.T) {
	var dashboard struct {
		Panels []struct{ Title, Description string }
	}
	err := json.Unmarshal([]byte(read(t, deployDir+"monitoring/dashboard.json")), &dashboard)
	if err != nil || len(dashboard.Panels) == 0 {
		t.Fatalf("%d panels, error %v", len(dashboard.Panels), err)
	}

	for _, panel := range dashboard.Panels {
		if panel.Description == "" {
			t.Errorf("the panel %q has no description", panel.Title)
		}
	}
}
