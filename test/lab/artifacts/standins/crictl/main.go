// crictl, as far as kubeadm, the installer and an operator of the lab use it: Debian has no
// cri-tools. It asks the runtime over the same interface (CRI v1alpha2) with the same flags, and
// prints the same JSON. What it does not know, it refuses.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/golang/protobuf/jsonpb"
	"github.com/golang/protobuf/proto"
	"google.golang.org/grpc"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1alpha2"
)

const standard = "unix:///run/containerd/containerd.sock"

type client struct {
	ctx     context.Context
	runtime cri.RuntimeServiceClient
	images  cri.ImageServiceClient
	flags   *flag.FlagSet
	out     string
	quiet   bool
	all     bool
	tail    int
	times   bool
	timeout int64
}

func connect(endpoint string, patience time.Duration) (*grpc.ClientConn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return grpc.DialContext(ctx, endpoint, grpc.WithInsecure(), grpc.WithBlock())
}

// text is a message as JSON, with the fields that are empty.
func text(message proto.Message) (string, error) {
	marshaler := jsonpb.Marshaler{EmitDefaults: true, Indent: "  "}
	return marshaler.MarshalToString(message)
}

// whole prints a status beside what the runtime says in JSON of its own.
func whole(status string, info map[string]string) error {
	parts := map[string]json.RawMessage{"status": json.RawMessage(status)}
	for name, value := range info {
		if !json.Valid([]byte(value)) {
			quoted, err := json.Marshal(value)
			if err != nil {
				return err
			}
			value = string(quoted)
		}
		parts[name] = json.RawMessage(value)
	}
	found, err := json.Marshal(parts)
	if err != nil {
		return err
	}
	var indented bytes.Buffer
	if err := json.Indent(&indented, found, "", "  "); err != nil {
		return err
	}
	fmt.Println(indented.String())
	return nil
}

func list(message proto.Message) error {
	found, err := text(message)
	if err == nil {
		fmt.Println(found)
	}
	return err
}

// each does something with every operand, and says which ones are done.
func (c *client) each(what func(id string) error) error {
	if c.flags.NArg() == 0 {
		return errors.New("ID cannot be empty")
	}
	for _, id := range c.flags.Args() {
		if err := what(id); err != nil {
			return fmt.Errorf("%q: %w", id, err)
		}
		fmt.Println(id)
	}
	return nil
}

func (c *client) containers() error {
	filter := &cri.ContainerFilter{}
	if !c.all {
		filter.State = &cri.ContainerStateValue{State: cri.ContainerState_CONTAINER_RUNNING}
	}
	found, err := c.runtime.ListContainers(c.ctx, &cri.ListContainersRequest{Filter: filter})
	if err != nil || c.out == "json" {
		if err == nil {
			err = list(found)
		}
		return err
	}
	for _, one := range found.Containers {
		if c.quiet {
			fmt.Println(one.Id)
			continue
		}
		state := strings.ToLower(strings.TrimPrefix(one.State.String(), "CONTAINER_"))
		fmt.Printf("%.13s  %-8s  %s  %d  %s\n", one.Id, state, one.Metadata.Name, one.Metadata.Attempt, one.Labels["io.kubernetes.pod.name"])
	}
	return nil
}

func (c *client) pods() error {
	found, err := c.runtime.ListPodSandbox(c.ctx, &cri.ListPodSandboxRequest{})
	if err != nil {
		return err
	}
	if c.out == "json" {
		return list(found)
	}
	for _, one := range found.Items {
		if c.quiet {
			fmt.Println(one.Id)
		} else {
			fmt.Printf("%.13s  %s  %s\n", one.Id, one.Metadata.Namespace, one.Metadata.Name)
		}
	}
	return nil
}

func (c *client) listImages() error {
	found, err := c.images.ListImages(c.ctx, &cri.ListImagesRequest{})
	if err != nil {
		return err
	}
	if c.out == "json" {
		return list(found)
	}
	for _, one := range found.Images {
		fmt.Println(one.Id, one.RepoTags, one.RepoDigests)
	}
	return nil
}

func (c *client) inspect() error {
	found, err := c.runtime.ContainerStatus(c.ctx, &cri.ContainerStatusRequest{ContainerId: c.flags.Arg(0), Verbose: !c.quiet})
	if err != nil {
		return err
	}
	status, err := text(found.Status)
	if err != nil {
		return err
	}
	return whole(status, found.Info)
}

func (c *client) inspectImage() error {
	name := c.flags.Arg(0)
	found, err := c.images.ImageStatus(c.ctx, &cri.ImageStatusRequest{Image: &cri.ImageSpec{Image: name}, Verbose: !c.quiet})
	if err != nil {
		return err
	}
	if found.Image == nil {
		return fmt.Errorf("no such image %q present", name)
	}
	status, err := text(found.Image)
	if err != nil {
		return err
	}
	return whole(status, found.Info)
}

func (c *client) info() error {
	found, err := c.runtime.Status(c.ctx, &cri.StatusRequest{Verbose: !c.quiet})
	if err != nil {
		return fmt.Errorf("getting status of runtime: %w", err)
	}
	status, err := text(found.Status)
	if err != nil {
		return err
	}
	return whole(status, found.Info)
}

func (c *client) version() error {
	found, err := c.runtime.Version(c.ctx, &cri.VersionRequest{Version: "v1alpha2"})
	if err == nil {
		fmt.Printf("Version:  %s\nRuntimeName:  %s\nRuntimeVersion:  %s\nRuntimeApiVersion:  %s\n",
			found.Version, found.RuntimeName, found.RuntimeVersion, found.RuntimeApiVersion)
	}
	return err
}

// logs prints the end of the file that the runtime writes: a time, the stream, a tag and the text.
func (c *client) logs() error {
	found, err := c.runtime.ContainerStatus(c.ctx, &cri.ContainerStatusRequest{ContainerId: c.flags.Arg(0)})
	if err != nil {
		return err
	}
	content, err := os.ReadFile(found.Status.LogPath)
	if err != nil {
		return err
	}
	lines := strings.Split(strings.TrimSuffix(string(content), "\n"), "\n")
	if c.tail >= 0 && len(lines) > c.tail {
		lines = lines[len(lines)-c.tail:]
	}
	for _, line := range lines {
		words := strings.SplitN(line, " ", 4)
		if len(words) < 4 {
			continue
		}
		stream := os.Stdout
		if words[1] == "stderr" {
			stream = os.Stderr
		}
		if c.times {
			fmt.Fprint(stream, words[0], " ")
		}
		fmt.Fprintln(stream, words[3])
	}
	return nil
}

func (c *client) pull() error {
	found, err := c.images.PullImage(c.ctx, &cri.PullImageRequest{Image: &cri.ImageSpec{Image: c.flags.Arg(0)}})
	if err != nil {
		return fmt.Errorf("pulling image: %w", err)
	}
	fmt.Printf("Image is up to date for %s\n", found.ImageRef)
	return nil
}

func (c *client) run(command string) error {
	switch command {
	case "ps":
		return c.containers()
	case "pods":
		return c.pods()
	case "images":
		return c.listImages()
	case "inspect":
		return c.inspect()
	case "inspecti":
		return c.inspectImage()
	case "info":
		return c.info()
	case "version":
		return c.version()
	case "logs":
		return c.logs()
	case "pull":
		return c.pull()
	case "rmi":
		return c.each(func(name string) error {
			_, err := c.images.RemoveImage(c.ctx, &cri.RemoveImageRequest{Image: &cri.ImageSpec{Image: name}})
			return err
		})
	case "stop":
		return c.each(func(id string) error {
			_, err := c.runtime.StopContainer(c.ctx, &cri.StopContainerRequest{ContainerId: id, Timeout: c.timeout})
			return err
		})
	case "stopp":
		return c.each(func(id string) error {
			_, err := c.runtime.StopPodSandbox(c.ctx, &cri.StopPodSandboxRequest{PodSandboxId: id})
			return err
		})
	case "rmp":
		return c.each(func(id string) error {
			_, err := c.runtime.RemovePodSandbox(c.ctx, &cri.RemovePodSandboxRequest{PodSandboxId: id})
			return err
		})
	}
	return fmt.Errorf("the lab's crictl does not know %q", command)
}

func start() error {
	endpoint := standard
	flag.StringVar(&endpoint, "runtime-endpoint", standard, "")
	flag.StringVar(&endpoint, "r", standard, "")
	// kubeadm names the socket twice, for containers and for images, from 1.24 on (cmd/kubeadm/app/util/runtime/runtime.go, crictl).
	flag.StringVar(&endpoint, "image-endpoint", endpoint, "")
	flag.StringVar(&endpoint, "i", endpoint, "")
	patience := flag.Duration("timeout", 2*time.Second, "")
	// `kubeadm reset` switches debugging off when it lists the pods.
	flag.Bool("D", false, "")
	version := flag.Bool("version", false, "")
	flag.Parse()
	if *version {
		fmt.Println("crictl version v1.24.2 (a stand-in of the lab)")
		return nil
	}
	if flag.NArg() == 0 {
		return errors.New("which command?")
	}
	c := &client{ctx: context.Background(), flags: flag.NewFlagSet(flag.Arg(0), flag.ExitOnError)}
	for _, name := range []string{"o", "output"} {
		c.flags.StringVar(&c.out, name, "table", "")
	}
	for name, value := range map[string]*bool{"q": &c.quiet, "quiet": &c.quiet, "a": &c.all, "all": &c.all, "timestamps": &c.times, "no-trunc": new(bool)} {
		c.flags.BoolVar(value, name, false, "")
	}
	c.flags.IntVar(&c.tail, "tail", -1, "")
	c.flags.Int64Var(&c.timeout, "timeout", 0, "")
	if err := c.flags.Parse(flag.Args()[1:]); err != nil {
		return err
	}
	connection, err := connect(endpoint, *patience)
	if err != nil {
		return fmt.Errorf("connect: connect endpoint %q, make sure you are running as root and the endpoint has been started: %w", endpoint, err)
	}
	defer connection.Close()
	c.runtime, c.images = cri.NewRuntimeServiceClient(connection), cri.NewImageServiceClient(connection)
	return c.run(flag.Arg(0))
}

func main() {
	if err := start(); err != nil {
		fmt.Fprintln(os.Stderr, "FATA[0000]", err)
		os.Exit(1)
	}
}
