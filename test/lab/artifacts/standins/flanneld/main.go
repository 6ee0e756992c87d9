// The lab's stand-in for flanneld with --kube-subnet-mgr and the backend vxlan. Like flannel 0.14, it creates
// its interface, publishes its node and writes subnet.env only when it starts. Then it follows the other nodes.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"lab/standins/cluster"
)

const (
	netConf   = "/etc/kube-flannel/net-conf.json"
	subnetEnv = "/run/flannel/subnet.env"
)

type node struct {
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Spec struct{ PodCIDR string }
}

const annotations = "flannel.alpha.coreos.com/"

// address is what that node's own flanneld has announced.
func (n node) address() string { return n.Metadata.Annotations[annotations+"public-ip"] }

// peer is what a node has published. Its flanneld has not started yet if ok is false.
func (n node) peer() (found peer, ok bool) {
	var data struct{ VtepMAC string }
	err := json.Unmarshal([]byte(n.Metadata.Annotations[annotations+"backend-data"]), &data)
	managed := n.Metadata.Annotations[annotations+"kube-subnet-manager"] == "true"
	return peer{pods: n.Spec.PodCIDR, address: n.address(), mac: data.VtepMAC}, err == nil && managed
}

// sameLease ignores an update that leaves what a node has published as it was, like flannel
// (subnet/kube/kube.go, handleUpdateLeaseEvent). Otherwise every node would list all nodes for each status.
func sameLease() cluster.Filter {
	leases := map[string]peer{}
	return func(kind string, object json.RawMessage) bool {
		var n node
		if json.Unmarshal(object, &n) != nil {
			return false
		}
		before := leases[n.Metadata.Name]
		now, published := n.peer()
		leases[n.Metadata.Name] = now
		return !published || kind == "MODIFIED" && before == now
	}
}

// ownName is NODE_NAME, or what the API says of this pod: flannel's own manifest gives only the latter.
func ownName(client *cluster.Client) (string, error) {
	if name := os.Getenv("NODE_NAME"); name != "" {
		return name, nil
	}
	pod, namespace := os.Getenv("POD_NAME"), os.Getenv("POD_NAMESPACE")
	if pod == "" || namespace == "" {
		log.Fatal("neither NODE_NAME nor POD_NAME and POD_NAMESPACE are set")
	}
	var found struct{ Spec struct{ NodeName string } }
	if err := client.Get("/api/v1/namespaces/"+namespace+"/pods/"+pod, &found); err != nil {
		return "", err
	}
	return found.Spec.NodeName, nil
}

// network returns the network of all pods, and the UDP port of the tunnel; 0 is the kernel's default, 8472.
func network() (*net.IPNet, int, error) {
	text, err := os.ReadFile(netConf)
	if err != nil {
		return nil, 0, err
	}
	var conf struct {
		Network string
		Backend struct {
			Type string
			Port int
		}
	}
	if err := json.Unmarshal(text, &conf); err != nil {
		return nil, 0, fmt.Errorf("%s: %w", netConf, err)
	}
	if conf.Backend.Type != "vxlan" {
		return nil, 0, fmt.Errorf("%s: the stand-in has no backend %q", netConf, conf.Backend.Type)
	}
	_, parsed, err := net.ParseCIDR(conf.Network)
	return parsed, conf.Backend.Port, err
}

// writeEnv replaces subnet.env only as a whole: the CNI plugin may read it at any time.
func writeEnv(whole, own *net.IPNet, mtu int, masquerade bool) error {
	first := append(net.IP{}, own.IP.To4()...)
	first[3]++
	ones, _ := own.Mask.Size()
	text := fmt.Sprintf("FLANNEL_NETWORK=%s\nFLANNEL_SUBNET=%s/%d\nFLANNEL_MTU=%d\nFLANNEL_IPMASQ=%v\n",
		whole, first, ones, mtu, masquerade)
	if before, err := os.ReadFile(subnetEnv); err == nil && string(before) == text {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(subnetEnv), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(subnetEnv+".new", []byte(text), 0o644); err != nil {
		return err
	}
	log.Printf("this node's pods are in %s", own)
	return os.Rename(subnetEnv+".new", subnetEnv)
}

// ownPods lists its node, because flannel needs no right to get one: it reads the store of its informer
// (subnet/kube/kube.go, AcquireLease).
func ownPods(client *cluster.Client, name string) (*net.IPNet, error) {
	var list struct{ Items []node }
	if err := client.Get("/api/v1/nodes?fieldSelector=metadata.name%3D"+name, &list); err != nil {
		return nil, err
	}
	if len(list.Items) == 0 {
		return nil, fmt.Errorf("node %q not found", name)
	}
	_, pods, err := net.ParseCIDR(list.Items[0].Spec.PodCIDR)
	if err != nil {
		return nil, fmt.Errorf("node %q pod cidr not assigned", name)
	}
	return pods, nil
}

// publish sets the annotations that flannel sets.
func publish(client *cluster.Client, name, address string, mac net.HardwareAddr) error {
	wanted := map[string]string{
		annotations + "backend-type":        "vxlan",
		annotations + "backend-data":        fmt.Sprintf(`{"VNI":1,"VtepMAC":%q}`, mac),
		annotations + "kube-subnet-manager": "true",
		annotations + "public-ip":           address,
	}
	patch := map[string]interface{}{"metadata": map[string]interface{}{"annotations": wanted}}
	return client.Patch("/api/v1/nodes/"+name+"/status", patch)
}

// persist repeats a request. The API's service address answers only when kube-proxy runs: an exit would cost a
// restart's back-off each time that this pod is the first of the two.
func persist(request func() error) {
	for err := request(); err != nil; err = request() {
		log.Printf("not yet: %v", err)
		time.Sleep(500 * time.Millisecond)
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	log.SetFlags(log.LstdFlags | log.LUTC)
	log.Print("this is the lab's stand-in for flanneld, not flannel")
	masquerade := flag.Bool("ip-masq", false, "masquerade what leaves the pod network")
	inCluster := flag.Bool("kube-subnet-mgr", false, "take the pod network from the Kubernetes API; must be given")
	var wish wishes
	flag.Var(&wish.names, "iface", "a card by its name or address; the first of several that is there")
	flag.Var(&wish.patterns, "iface-regex", "a pattern for a card's address or name")
	flag.StringVar(&wish.announced, "public-ip", "", "the address that the other nodes are to use")
	flag.Parse()
	if !*inCluster {
		log.Fatal("only --kube-subnet-mgr is known here")
	}
	// Before anything else, as flannel does.
	chosen, err := choose(theHost, wish)
	must(err)
	client, err := cluster.New()
	must(err)
	whole, port, err := network()
	must(err)
	var name string
	var pods *net.IPNet
	persist(func() (err error) { name, err = ownName(client); return })
	persist(func() (err error) { pods, err = ownPods(client, name); return })
	device, err := openTunnel(chosen, port, pods)
	must(err)
	persist(func() error { return publish(client, name, chosen.announced, device.link.HardwareAddr) })
	persist(func() error { return rules(whole, pods, *masquerade) })
	must(writeEnv(whole, pods, chosen.mtu-overhead, *masquerade))

	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGTERM, syscall.SIGINT)
	go client.Follow([]string{"/api/v1/nodes"}, sameLease, func() error {
		var list struct{ Items []node }
		if err := client.Get("/api/v1/nodes", &list); err != nil {
			return err
		}
		device.follow(peersOf(list.Items, pods))
		return nil
	})
	// flannel restores its rules, too, but not its routes.
	again := time.NewTicker(time.Minute)
	for {
		select {
		case <-ended:
			return
		case <-again.C:
			if err := rules(whole, pods, *masquerade); err != nil {
				log.Printf("not yet: %v", err)
			}
		}
	}
}
