package main

import (
	"encoding/json"
	"fmt"
	"testing"
)

func TestIgnoresUpdatesOfTheSameLease(t *testing.T) {
	ignored := sameLease()
	for _, event := range []struct {
		kind, mac string
		want      bool
	}{
		{"ADDED", "", true},
		{"MODIFIED", "02:00:00:00:00:01", false},
		{"MODIFIED", "02:00:00:00:00:01", true},
		{"MODIFIED", "02:00:00:00:00:02", false},
		{"DELETED", "02:00:00:00:00:02", false},
	} {
		var one node
		if event.mac != "" {
			one.Metadata.Annotations = map[string]string{
				annotations + "kube-subnet-manager": "true",
				annotations + "backend-data":        fmt.Sprintf(`{"VtepMAC":%q}`, event.mac),
			}
		}
		object, _ := json.Marshal(one)
		if ignored(event.kind, object) != event.want {
			t.Errorf("%+v", event)
		}
	}
}
