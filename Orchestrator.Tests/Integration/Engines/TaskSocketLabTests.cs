using System.Text.Json.Nodes;
using Orchestrator.Tests.Integration.Networks;

namespace Orchestrator.Tests.Integration.Engines;

/// <summary>Tools that mount <c>/var/run/docker.sock</c>, on a manager (host 1) and a worker (host 2).</summary>
[Category("Lab")]
[NonParallelizable]
internal sealed class TaskSocketLabTests
{
    private LabCluster _cluster = null!;

    [OneTimeSetUp]
    public async Task DeployAsync()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);
        await DeployAsync("tools", """
            services:
              agent:
                image: busybox:local
                command: sleep 3600
                volumes: ["/var/run/docker.sock:/var/run/docker.sock"]
                deploy: {mode: global}
              viewer:
                image: busybox:local
                command: sleep 3600
                environment: [PASSWORD=hunter2]
                volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
                deploy:
                  labels: [swarmnet.docker-socket=read-only]
                  placement: {constraints: [node.role == manager]}
            """);
        await _cluster.Api.WaitRunningAsync("tools_agent", 2);
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
    }

    [Test]
    [Category("Long")]
    public async Task Traefik_and_Prometheus_discover_services_through_a_restart_of_the_daemon()
    {
        var traefik = await LabTools.RequireAsync("traefik");
        Assume.That(File.Exists("/usr/bin/prometheus"), "needs Prometheus");
        string[] roles = ["nodes", "services", "tasks"];
        await File.WriteAllTextAsync(Path.Combine(_cluster.Manager.Scratch, "prometheus.yml"), "scrape_configs:\n" + string.Concat(
            roles.Select(role => $$"""
                - job_name: {{role}}
                  dockerswarm_sd_configs: [{host: "unix:///var/run/docker.sock", role: {{role}}, refresh_interval: 2s}]
                  relabel_configs: [{action: drop, source_labels: [__address__], regex: ".*"}]

                """)));
        // The programs come from this machine, in place of their public images.
        await DeployAsync("edge", $$"""
            services:
              traefik:
                image: busybox:local
                command: >-
                  /traefik --global.checknewversion=false --entrypoints.web.address=:80 --providers.swarm.exposedbydefault=false
                  --providers.swarm.network=edge_default --providers.swarm.refreshseconds=1
                ports: ["80:80"]
                volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro", "{{traefik}}:/traefik:ro", "/lib:/lib:ro", "/lib64:/lib64:ro"]
                deploy: {placement: {constraints: [node.role == manager]} }
              prometheus:
                image: busybox:local
                command: /usr/bin/prometheus --config.file=/prometheus.yml --storage.tsdb.path=/data
                ports: ["9090:9090"]
                configs: [prometheus.yml]
                volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro", "/usr:/usr:ro", "/lib:/lib:ro", "/lib64:/lib64:ro"]
                deploy: {placement: {constraints: [node.role == manager]} }
            configs:
              prometheus.yml: {file: prometheus.yml}
            """);
        await DiscoverAsync("before");
        var tools = await ToolTasksAsync();

        await _cluster.Manager.Kill9Async();
        await _cluster.Manager.StartAgainAsync();

        await DiscoverAsync("after");
        Assert.That(await ToolTasksAsync(), Is.EqualTo(tools), "the tools were not restarted");

        async Task<string[]> ToolTasksAsync() =>
            [(await _cluster.Api.WaitRunningAsync("edge_traefik", 1))[0].Id, (await _cluster.Api.WaitRunningAsync("edge_prometheus", 1))[0].Id];

        async Task DiscoverAsync(string name)
        {
            await _cluster.CreateWebAsync(name, "--network", "edge_default", "--publish", "80", "--label", "traefik.enable=true",
                "--label", $"traefik.http.routers.{name}.rule=Host(`{name}.test`)",
                "--label", $"traefik.http.services.{name}.loadbalancer.server.port=80");
            (await _cluster.RunAsync("node", "update", "--label-add", $"{name}=1", "host2")).Succeeded();
            using var client = _cluster.Lab.Client.Http(OverlayReadings.Short);
            client.DefaultRequestHeaders.Host = $"{name}.test";
            await Eventually.Get($"{name} behind Traefik", () => GetAsync(client, "80/"), page => page.StartsWith($"{name}.1", StringComparison.Ordinal));
            await Eventually.Get($"{name} in all roles of Prometheus", () => GetAsync(client, "9090/api/v1/targets?state=dropped"),
                page => page.StartsWith('{') && JsonNode.Parse(page)!["data"]!["droppedTargets"]!.AsArray()
                    .Select(target => target!["discoveredLabels"]!)
                    .Where(labels => (string?)labels["job"] == "nodes"
                        ? labels[$"__meta_dockerswarm_node_label_{name}"] is not null
                        : (string?)labels["__meta_dockerswarm_service_name"] == name)
                    .Select(labels => (string)labels["job"]!).ToHashSet().SetEquals(roles));
        }

        async Task<string> GetAsync(HttpClient client, string portAndPath)
        {
            try
            {
                return await client.GetStringAsync(new Uri($"http://{_cluster.Lab.Address(1)}:{portAndPath}"));
            }
            catch (TaskCanceledException)
            {
                return "";
            }
        }
    }

    [TestCase(1)]
    [TestCase(2)]
    public async Task The_requests_of_Portainers_agent_find_its_node_container_network_and_peers(int host)
    {
        var (task, socket) = await SocketOfAsync("tools_agent", host);
        using var api = socket;
        var swarm = (await api.ReadAsync("/info"))["Swarm"]!;
        Assert.That(((string?)swarm["NodeID"], (bool)swarm["ControlAvailable"]!, (string?)swarm["NodeAddr"]),
            Is.EqualTo((task.NodeId, host == 1, _cluster.Lab.Address(host))));
        Assert.That((await api.GetAsync($"/nodes/{task.NodeId}")).Status, Is.EqualTo(host == 1 ? 200 : 503));

        var hostname = (await _cluster.Lab.DockerAsync(host, "exec", task.ContainerId, "hostname")).Trim();
        var self = await api.ReadAsync($"/containers/{hostname}/json");
        Assert.That((string?)self["Config"]!["Labels"]!["com.docker.swarm.service.name"], Is.EqualTo("tools_agent"));
        var endpoint = self["NetworkSettings"]!["Networks"]!["tools_default"]!;
        var network = await api.ReadAsync($"/networks/{endpoint["NetworkID"]}");
        Assert.That(((string?)network["Scope"], (string?)network["Driver"], (bool)network["Ingress"]!), Is.EqualTo(("swarm", "overlay", false)));
        Assert.That((string?)network["Id"], Is.EqualTo((string?)task.Json["NetworksAttachments"]![0]!["Network"]!["ID"]));
        Assert.That((string?)network["IPAM"]!["Config"]![0]!["Subnet"],
            Is.EqualTo((string?)task.Json["NetworksAttachments"]![0]!["Network"]!["IPAMOptions"]!["Configs"]![0]!["Subnet"]));
        Assert.That((await api.ReadAsync("/networks")).AsArray().Count(one => (string?)one!["Name"] == "tools_default"), Is.EqualTo(1));
        Assert.That((string?)endpoint["IPAddress"], Is.EqualTo(task.AddressesOn("tools_default")[0]));
        await Eventually.Get("both agents in DNS", () => _cluster.Daemon(host).DockerAsync("exec", task.ContainerId, "nslookup", "-type=a", "tasks.tools_agent."),
            result => result.Output.Split("Name:").Length == 3);
    }

    [Test]
    public async Task The_requests_of_Dozzle_get_the_containers_of_its_node_and_no_cluster_on_a_worker()
    {
        var (task, socket) = await SocketOfAsync("tools_agent", 2);
        using var api = socket;
        var listed = (await api.ReadAsync("""/containers/json?filters={"label":["com.docker.swarm.service.name=tools_agent"]}""")).AsArray();
        Assert.That(listed.Select(container => (string?)container!["Names"]![0]), Is.EqualTo(new[] { $"/tools_agent.{task.NodeId}.{task.Id}" }));
        Assert.That((await api.GetAsync($"/containers/{task.ContainerId}/logs?stdout=1&tail=1")).Status, Is.EqualTo(200));
        Assert.That((await api.ReadAsync($"/containers/{task.ContainerId}/stats?stream=0&one-shot=1"))["memory_stats"], Is.Not.Null);

        using var events = new StreamReader(await api.FollowAsync("""/events?filters={"event":["exec_die"]}"""));
        var exec = (await api.PostAsync($"/containers/{task.ContainerId}/exec", JsonNode.Parse("""{"Cmd":["echo","hi"],"AttachStdout":true}"""))).Succeeded();
        Assert.That((await api.PostAsync($"/exec/{exec["Id"]}/start", new JsonObject())).Body, Does.EndWith("hi\n"));
        Assert.That(await events.ReadLineAsync().WaitAsync(Eventually.Patience), Does.Contain(task.ContainerId));

        foreach (var path in new[] { "/services", "/tasks", "/secrets", "/swarm" })
            Assert.That((await api.GetAsync(path)).Status, Is.EqualTo(503), path);
        Assert.That((await api.GetAsync($"/containers/{(await TaskOnAsync("tools_agent", 1)).ContainerId}/json")).Status, Is.EqualTo(404));
    }

    [Test]
    public async Task The_requests_of_swarm_cronjob_see_both_kinds_of_events_and_run_a_service()
    {
        using var api = (await SocketOfAsync("tools_agent", 1)).Socket;
        using var events = new StreamReader(await api.FollowAsync("/events"));
        (await _cluster.RunAsync("service", "create", "-d", "--name", "cron", "--replicas", "0", "--restart-condition", "none", "--no-resolve-image",
            "--constraint", "node.role==manager", "--label", "swarm.cronjob.enable=true", "busybox:local", "true")).Succeeded();
        await WaitEventAsync("service", "create", "name");

        var service = (await api.ReadAsync("""/services?filters={"label":["swarm.cronjob.enable"]}""")).AsArray().Single()!;
        Assert.That((await api.ReadAsync("/nodes")).AsArray(), Has.Count.EqualTo(2));
        Assert.That((await api.ReadAsync("""/tasks?filters={"service":["cron"]}""")).AsArray(), Is.Empty);
        var spec = service["Spec"]!;
        (spec["Mode"]!["Replicated"]!["Replicas"], spec["TaskTemplate"]!["ForceUpdate"]) = (1, (long)service["Version"]!["Index"]!);
        (await api.PostAsync($"/services/{service["ID"]}/update?version={service["Version"]!["Index"]}", spec)).Succeeded();
        await WaitEventAsync("container", "die", "com.docker.swarm.service.name");

        async Task WaitEventAsync(string type, string action, string attribute)
        {
            JsonNode one;
            do
                one = JsonNode.Parse((await events.ReadLineAsync().WaitAsync(Eventually.Patience))!)!;
            while (((string?)one["Type"], (string?)one["Action"], (string?)one["Actor"]!["Attributes"]![attribute]) != (type, action, "cron"));
        }
    }

    [Test]
    public async Task A_read_only_socket_is_refused_the_output_of_a_detached_command()
    {
        var job = (await _cluster.RunAsync("exec", "--new", "--detach", "tools_viewer", "sh", "-c", "env; sleep 3600")).Succeeded();
        var command = (await Eventually.Get("the command", () => _cluster.Api.TasksAsync(job), tasks => tasks is [{ State: "running" }]))[0];
        using var api = (await SocketOfAsync("tools_viewer", 1)).Socket;
        foreach (var path in new[] { $"/containers/{command.ContainerId}", $"/services/{job}", $"/tasks/{command.Id}" })
            Assert.That((await api.GetAsync($"{path}/logs?stdout=1")).Status, Is.EqualTo(403), path);
        Assert.That((await api.GetAsync("/services/tools_viewer/logs?stdout=1")).Status, Is.EqualTo(200));
        (await _cluster.RunAsync("service", "rm", job)).Succeeded();
    }

    [Test]
    public async Task A_read_only_socket_refuses_changes_and_shows_no_environment_or_file()
    {
        var (task, socket) = await SocketOfAsync("tools_viewer", 1);
        using var api = socket;
        (await _cluster.Api.PostAsync("/configs/create", JsonNode.Parse("""{"Name":"settings","Data":"aHVudGVyMg=="}"""))).Succeeded();
        var container = $"/containers/{task.ContainerId}";
        foreach (var path in new[] { $"{container}/json", "/services", "/services/tools_viewer", "/tasks", "/configs", "/configs/settings" })
        {
            Assert.That((await _cluster.Api.ReadAsync(path)).ToJsonString(), Does.Match("hunter2|aHVudGVyMg"), path);
            Assert.That((await api.ReadAsync(path)).ToJsonString(), Does.Not.Match("hunter2|aHVudGVyMg"), path);
        }
        foreach (var path in new[] { "/_ping", "/info", "/version", "/containers/json", "/networks", "/images/json", $"{container}/logs?stdout=1" })
            Assert.That((await api.GetAsync(path)).Status, Is.EqualTo(200), path);
        foreach (var path in new[]
        {
            $"{container}/archive?path=/etc", $"{container}/export", $"{container}/top?ps_args=e", "/images/busybox:local/history",
            "/images/get?names=busybox:local", "/swarm", "/swarmnet/v1/services/tools_viewer/revisions",
        })
            Assert.That((await api.GetAsync(path)).Status, Is.EqualTo(403), path);
        foreach (var path in new[] { $"{container}/kill", $"{container}/exec", "/containers/create", "/services/create", "/swarm/leave" })
            Assert.That((await api.PostAsync(path, new JsonObject())).Status, Is.EqualTo(403), path);
    }

    /// <summary>The requests of nginx-proxy, from a task that also has a monitor's mounts.</summary>
    [Test]
    [Category("Long")]
    public async Task A_read_only_mount_shows_variables_and_its_first_refusal_opens_a_problem()
    {
        const string Stack = """
            services:
              proxy:
                image: busybox:local
                command: sleep 3600
                runtime: io.containerd.runc.v2
                environment: [VIRTUAL_HOST=app.test]
                volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro", "/var/run:/host/run:ro", "/sys:/host/sys:ro"]
                deploy: {placement: {constraints: [node.role == worker]}, labels: [LABEL]}
            """;
        await DeployAsync("gen", Stack.Replace("LABEL", "", StringComparison.Ordinal));
        var (task, socket) = await SocketOfAsync("gen_proxy", 2);
        using var api = socket;
        foreach (var path in new[] { "/version", "/info", "/networks", "/containers/json", "/system/df" })
            Assert.That((await api.GetAsync(path)).Status, Is.EqualTo(200), path);
        var container = await api.ReadAsync($"/containers/{task.ContainerId}/json");
        Assert.That(container["Config"]!["Env"]!.ToJsonString(), Does.Contain("VIRTUAL_HOST=app.test"));
        Assert.That((string?)container["HostConfig"]!["Runtime"], Is.EqualTo("io.containerd.runc.v2"));
        Assert.That(await ProblemsAsync(), Does.Not.Contain("socket/"));

        Assert.That((await api.PostAsync($"/containers/{task.ContainerId}/kill", new JsonObject())).Status, Is.EqualTo(403));
        Assert.That(await Eventually.Get("the problem", ProblemsAsync, text => text.Contains("socket/gen_proxy", StringComparison.Ordinal)),
            Does.Contain("swarmnet.docker-socket=cluster"));

        await DeployAsync("gen", Stack.Replace("LABEL", "swarmnet.docker-socket=cluster", StringComparison.Ordinal));
        await Eventually.Get("a new task", () => TaskOnAsync("gen_proxy", 2), next => next.Id != task.Id);
        using var full = (await SocketOfAsync("gen_proxy", 2)).Socket;
        Assert.That((await full.PostAsync("/volumes/create", new JsonObject { ["Name"] = "made" })).Status, Is.EqualTo(201));
        Assert.That(await ProblemsAsync(), Does.Not.Contain("socket/"));

        async Task<string> ProblemsAsync() => (await _cluster.Api.ReadAsync("/swarmnet/v1/problems")).ToJsonString();
    }

    [Test]
    public async Task Mounts_of_the_engines_socket_and_of_swarmnets_own_survive_a_graceful_restart()
    {
        var worker = _cluster.Daemon(2);
        await _cluster.CreateWebAsync("own", "--constraint", "node.role==worker", "--docker-socket", "engine",
            "--mount", $"type=bind,source={worker.Socket},target=/var/run/docker.sock",
            "--mount", $"type=bind,source={_cluster.Lab.Socket(2)},target=/engine.sock");
        var own = (await _cluster.Api.WaitRunningAsync("own", 1))[0];
        var agent = await TaskOnAsync("tools_agent", 2);

        await worker.TerminateAsync();
        await worker.StartAgainAsync();

        foreach (var (task, path, state) in new[] { (own, "/var/run/docker.sock", "active"), (agent, "/var/run/docker.sock", "active"), (own, "/engine.sock", "inactive") })
        {
            using var api = new ApiSocket($"/proc/{task.Pid}/root{path}");
            await Eventually.Get(path, () => api.ReadAsync("/info"), info => (string?)info["Swarm"]!["LocalNodeState"] == state);
        }
        await _cluster.WaitNodeAsync(2, "ready");
    }

    private async Task DeployAsync(string stack, string yaml)
    {
        var file = Path.Combine(_cluster.Manager.Scratch, $"{stack}.yaml");
        await File.WriteAllTextAsync(file, yaml);
        (await _cluster.RunAsync("stack", "deploy", "--detach", "--resolve-image", "never", "-c", file, stack)).Succeeded();
    }

    private async Task<TaskReading> TaskOnAsync(string service, int host)
    {
        var node = await _cluster.NodeIdAsync(host);
        var tasks = await Eventually.Get($"{service} on host{host}", () => _cluster.Api.RunningAsync(service), all => all.Any(task => task.NodeId == node));
        return tasks.Single(task => task.NodeId == node);
    }

    /// <summary>Connects through the task's own mount.</summary>
    private async Task<(TaskReading Task, ApiSocket Socket)> SocketOfAsync(string service, int host)
    {
        var task = await TaskOnAsync(service, host);
        var socket = new ApiSocket($"/proc/{task.Pid}/root/var/run/docker.sock");
        await Eventually.Get("its socket", () => socket.GetAsync("/_ping"), answer => answer.Status == 200);
        return (task, socket);
    }
}
