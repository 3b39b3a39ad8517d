package fixtures

import (
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestFixtures(t *testing.T) {
	results := map[string]int{}
	paths, _ := filepath.Glob("testdata/re[qs]*/*.json")
	for _, path := range paths {
		var file struct {
			Type           string
			ApiKey         int16
			Valid, Invalid []struct { Name, Category, Body, Reason string; Version int16 }
		}
		if text, err := os.ReadFile(path); err != nil || json.Unmarshal(text, &file) != nil {
			t.Fatalf("cannot read %s", path)
		}
		for _, v := range append(file.Valid, file.Invalid...) {
			var m interface { MaxVersion() int16; SetVersion(int16); ReadFrom([]byte) error; AppendTo([]byte) []byte }
			if m = kmsg.RequestForKey(file.ApiKey); file.Type == "response" {
				m = kmsg.ResponseForKey(file.ApiKey)
			}
			if m == nil || v.Version > m.MaxVersion() {
				results["unknown-version"]++
				continue
			}
			m.SetVersion(v.Version)
			body, _ := hex.DecodeString(v.Body)
			if err := m.ReadFrom(body); v.Reason != "" && err == nil {
				results["accepts-invalid-"+v.Category]++
			} else if v.Reason == "" && (err != nil || hex.EncodeToString(m.AppendTo(nil)) != v.Body) {
				t.Errorf("%s version %d, %s: other bytes, or error %v", path, v.Version, v.Name, err)
			} else {
				results["agrees"]++
			}
		}
	}
	t.Log(results)
}
