// Run by test_client_regressions.py.
package regression

import (
	"encoding/json"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestCommitsFollowAMovedCoordinator(t *testing.T) {
	mock := exec.Command("mock-controller", "--real-brokers=2", "--topic=orders", "--listen=127.0.0.1:0", "--control=127.0.0.1:0", "--end-with-stdin")
	stdin, _ := mock.StdinPipe()
	stdout, _ := mock.StdoutPipe()
	mock.Start()
	defer mock.Wait()
	defer stdin.Close()
	var ready struct{ Control, Bootstrap_server string }
	json.NewDecoder(stdout).Decode(&ready)
	admin, _ := kadm.NewOptClient(kgo.SeedBrokers(strings.Split(ready.Bootstrap_server, ",")...))
	for offset := range int64(3) {
		moved, err := http.Post(ready.Control+"/clusters/1/coordinator", "application/json", strings.NewReader(`{"group": "billing"}`))
		if err != nil || moved.StatusCode != http.StatusOK {
			t.Fatal(moved, err)
		}
		if err := admin.CommitAllOffsets(t.Context(), "billing", kadm.Offsets{"orders": {0: {Topic: "orders", At: offset}}}); err != nil {
			t.Fatal(err)
		}
	}
}
