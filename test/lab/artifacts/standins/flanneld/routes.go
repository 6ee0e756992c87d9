package main

import (
	"fmt"
	"log"
	"net"
	"os/exec"
	"strings"
	"syscall"

	"github.com/vishvananda/netlink"
)

func command(name string, arguments ...string) error {
	output, err := exec.Command(name, arguments...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(arguments, " "), err, output)
	}
	return nil
}

// overhead is what VXLAN adds to a packet, in bytes (RFC 7348, section 5).
const overhead = 50

// peer is another node: its pod network, its address, and the MAC address of its end of the tunnel.
type peer struct{ pods, address, mac string }

func peersOf(nodes []node, own *net.IPNet) map[peer]bool {
	peers := map[peer]bool{}
	for _, each := range nodes {
		if one, ok := each.peer(); ok && one.pods != own.String() {
			peers[one] = true
		}
	}
	return peers
}

type tunnel struct {
	link  *netlink.Vxlan
	peers map[peer]bool
}

// openTunnel keeps an existing flannel.1 that fits. A new one has a new MAC address, as after each boot.
func openTunnel(over card, port int, pods *net.IPNet) (*tunnel, error) {
	const name = "flannel.1"
	fits := func() *netlink.Vxlan {
		found, _ := netlink.LinkByName(name)
		link, _ := found.(*netlink.Vxlan)
		if link == nil || link.SrcAddr.String() != over.address || port != 0 && link.Port != port {
			return nil
		}
		return link
	}
	if fits() == nil {
		below, err := net.InterfaceByName(over.name)
		if err != nil {
			return nil, err
		}
		_ = command("ip", "link", "delete", name)
		wanted := netlink.Vxlan{VxlanId: 1, VtepDevIndex: below.Index, SrcAddr: net.ParseIP(over.address), Port: port}
		wanted.Name = name
		if err := netlink.LinkAdd(&wanted); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	link := fits()
	// Before the others are deleted: the kernel deletes an interface's routes with its last address.
	if err := netlink.AddrReplace(link, &netlink.Addr{IPNet: netlink.NewIPNet(pods.IP)}); err != nil {
		return nil, err
	}
	addresses, _ := netlink.AddrList(link, netlink.FAMILY_V4)
	for index := range addresses {
		if !addresses[index].IP.Equal(pods.IP) {
			_ = netlink.AddrDel(link, &addresses[index])
		}
	}
	return &tunnel{link: link}, netlink.LinkSetUp(link)
}

// follow applies only what has changed in the cluster. Like flannel, it repairs nothing, and only logs errors.
func (t *tunnel) follow(peers map[peer]bool) {
	for one := range t.peers {
		if !peers[one] {
			t.apply(one, netlink.NeighDel, netlink.RouteDel)
		}
	}
	for one := range peers {
		if !t.peers[one] {
			t.apply(one, netlink.NeighSet, netlink.RouteReplace)
		}
	}
	t.peers = peers
}

// apply adds or deletes the three entries for a peer: network to gateway, gateway to MAC address, and that to the host.
func (t *tunnel) apply(one peer, neighbour func(*netlink.Neigh) error, route func(*netlink.Route) error) {
	_, pods, err := net.ParseCIDR(one.pods)
	if err != nil {
		return
	}
	mac, _ := net.ParseMAC(one.mac)
	gateway := netlink.Neigh{LinkIndex: t.link.Index, State: netlink.NUD_PERMANENT, IP: pods.IP, HardwareAddr: mac}
	host := gateway
	host.Family, host.Flags, host.IP = syscall.AF_BRIDGE, netlink.NTF_SELF, net.ParseIP(one.address)
	onLink := netlink.Route{LinkIndex: t.link.Index, Dst: pods, Gw: pods.IP, Flags: int(netlink.FLAG_ONLINK)}
	for _, err := range []error{neighbour(&gateway), neighbour(&host), route(&onLink)} {
		if err != nil {
			log.Printf("%v: %v", one, err)
		}
	}
}

// rules are flannel's own: pods keep their address among themselves and take the node's
// for everything else, and FORWARD lets them through although docker's policy is DROP.
func rules(whole, own *net.IPNet, masquerade bool) error {
	all, mine := whole.String(), own.String()
	wanted := [][]string{
		{"filter", "FORWARD", "-s", all, "-j", "ACCEPT"},
		{"filter", "FORWARD", "-d", all, "-j", "ACCEPT"},
	}
	if masquerade {
		wanted = append(wanted,
			[]string{"nat", "POSTROUTING", "-s", all, "-d", all, "-j", "RETURN"},
			[]string{"nat", "POSTROUTING", "-s", all, "!", "-d", "224.0.0.0/4", "-j", "MASQUERADE"},
			[]string{"nat", "POSTROUTING", "!", "-s", all, "-d", mine, "-j", "RETURN"},
			[]string{"nat", "POSTROUTING", "!", "-s", all, "-d", all, "-j", "MASQUERADE"})
	}
	for _, rule := range wanted {
		check := append([]string{"-w", "5", "-t", rule[0], "-C", rule[1]}, rule[2:]...)
		if command("iptables", check...) == nil {
			continue
		}
		if err := command("iptables", append([]string{"-w", "5", "-t", rule[0], "-A", rule[1]}, rule[2:]...)...); err != nil {
			return err
		}
	}
	return nil
}
