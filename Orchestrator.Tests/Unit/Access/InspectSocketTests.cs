using System.Net.Sockets;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Executable.Listeners;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Problems;
using Orchestrator.Manager.Sessions;
using Orchestrator.NodeAgent.Runtime.Docker;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Access.IsolationRig;

namespace Orchestrator.Tests.Unit.Access;

/// <summary>A read-only mount of the Docker socket. The engine's socket is a plain file here.</summary>
public sealed class InspectSocketTests
{
    private const string Mounted = "volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']";

    private DirectoryInfo _folder = null!;
    private TaskSockets _sockets = null!;

    [SetUp]
    public void SetUp()
    {
        _folder = Directory.CreateTempSubdirectory();
        _sockets = new(Path.Combine(_folder.FullName, "api"), Path.Combine(_folder.FullName, "engine"), new());
        Directory.CreateDirectory(_sockets.Folder);
        File.WriteAllText(_sockets.Engine, "");
    }

    [TearDown]
    public void TearDown()
    {
        _sockets.Listeners.Dispose();
        _folder.Delete(recursive: true);
    }

    [Test]
    public async Task The_default_restriction_is_announced_once_when_the_service_is_created()
    {
        const string Warning = "the Docker socket of shop_web is mounted read-only";
        await using var cluster = await StartClusterAsync();
        Assert.That(await WarningsAsync(Mounted), Does.Contain(Warning));
        Assert.That(await WarningsAsync($"{Mounted}, user: app"), Does.Not.Contain(Warning));

        await cluster.OkAsync("service rm shop_web");
        Assert.That(await WarningsAsync($"{Mounted}, deploy: {{ labels: [swarmnet.docker-socket=inspect] }}"), Does.Not.Contain(Warning));

        async Task<string> WarningsAsync(string keys)
        {
            var outcome = await cluster.RunAsync(Deploy, Compose(keys));
            Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
            return outcome.Error;
        }
    }

    [TestCase(true, true, null, "own")]
    [TestCase(true, false, null, "rw")]
    [TestCase(false, true, null, "rw")]
    [TestCase(true, true, "cluster", "rw")]
    [TestCase(true, true, "read-only", "ro")]
    [TestCase(false, false, "inspect", "own")]
    public void Only_the_read_only_mount_of_a_new_service_is_restricted_by_default(bool isNew, bool isReadOnly, string? mode, string expected)
    {
        var task = Assignments.Of() with
        {
            RestrictsSockets = isNew, ServiceLabels = mode is null ? StringMap.Empty : StringMap.Empty.Add(ServiceOptions.DockerSocket.Label, mode),
        };
        Assert.That(Redirect(task, isReadOnly, "/var/run/docker.sock"),
            Is.EqualTo([expected == "own" ? _sockets.PathOf(task.TaskId) : Path.Combine(_sockets.Folder, expected)]));
    }

    [Test]
    public void A_monitor_keeps_the_hosts_folders_and_the_daemons_socket_is_restricted_too()
    {
        var task = Assignments.Of() with { RestrictsSockets = true };
        var own = _sockets.PathOf(task.TaskId);
        Assert.That(Redirect(task, isReadOnly: true, "/", "/var/run", "/run/docker.sock", _sockets.ApiSocket), Is.EqualTo(["/", "/var/run", own, own]));
        Assert.That(File.Exists(own));
        _sockets.Listeners.Close(own);
        Assert.That(File.Exists(own), Is.False);
    }

    [Test]
    public async Task The_socket_refuses_changes_and_credentials_and_reports_each_refusal_for_its_task()
    {
        await using var host = await ApiHost.StartManagerAsync();
        Expect(201, await host.PostAsync("/services/create", """{"Name":"db","TaskTemplate":{"ContainerSpec":{"Image":"db","Env":["A=hunter2"]},"LogDriver":{"Name":"splunk","Options":{"splunk-token":"hunter2"}}}}"""));
        Expect(201, await host.PostAsync("/configs/create", """{"Name":"settings","Data":"aHVudGVyMg=="}"""));
        var transport = new TaskTransport(_sockets.Listeners, NullLogger.Instance);
        await using var server = WebServer.Create(NullLoggerFactory.Instance, new ApiAuthenticator(host.Context), kestrel => kestrel.Listen(
            transport.EndPoint, options => options.Use(RawConnection.Middleware(ApiSocketKind.InspectTask, TimeProvider.System))), transport: transport);
        ApiApplication.Map(server, host.Context, TimeProvider.System);
        await server.StartAsync();
        List<string> refusals = [];
        _sockets.Listeners.Refused = (socket, request) => refusals.Add($"{Path.GetFileName(socket)} {request}");
        using var proxy = ClientOf(_sockets.Listen(_sockets.PathOf(new("proxy"))));
        using var tool = ClientOf(_sockets.Listen(_sockets.PathOf(new("tool"))));

        foreach (var path in (string[])["/v1.44/services", "/services/db", "/tasks", "/nodes", "/configs"])
            Assert.That(await proxy.GetStringAsync(new Uri(path, UriKind.Relative)), Does.Not.Match("hunter2|aHVudGVyMg"), path);
        string[] requests = ["DELETE /services/db", "POST /containers/create", "GET /swarm", "GET /swarm/unlockkey", "GET /configs/settings"];
        foreach (var parts in requests.Select(request => request.Split(' ')))
        {
            using var request = new HttpRequestMessage(new(parts[0]), parts[1]);
            using var response = await tool.SendAsync(request);
            Assert.That((int)response.StatusCode, Is.EqualTo(403), parts[1]);
            Assert.That(await response.Content.ReadAsStringAsync(), Does.Contain("swarmnet.docker-socket=cluster"));
        }
        Assert.That(refusals, Has.Count.EqualTo(requests.Length).And.All.StartWith("tool "));
        Assert.That(refusals[0], Is.EqualTo("tool DELETE /services/{id}"));
        await server.StopAsync();
    }

    [TestCase("""{"Volumes":[{"Mountpoint":"","Options":{"type":"cifs","o":"addr=nas,password=a,hunter2"}}]}""", "cifs")]
    [TestCase("""{"Mountpoint":"/v","Options":{"device":"me:hunter2@nas:/x","o":"addr=nas,rw,nfsvers=4"}}""", "addr=nas,rw,nfsvers=4")]
    [TestCase("""{"HostConfig":{"LogConfig":{"Config":{"splunk-token":"hunter2","max-size":"10m"}}}}""", "10m")]
    [TestCase("""[{"Mounts":[{"VolumeOptions":{"DriverConfig":{"Options":{"key":"hunter2"}}}}],"Options":{"mtu":"1400"}}]""", "1400")]
    public void Options_of_volume_and_log_drivers_lose_their_credentials(string response, string kept)
    {
        var json = JsonNode.Parse(response)!;
        ReadOnlySocket.Redact(json);
        Assert.That(json.ToJsonString(), Does.Contain(kept).And.Not.Contain("hunter2"));
    }

    [TestCase("cluster")]
    [TestCase("inspect")]
    public async Task A_refusal_opens_a_problem_whose_label_replaces_the_tasks(string mode)
    {
        await using var cluster = await StartClusterAsync();
        await cluster.OkAsync(Deploy, Compose(Mounted));
        var task = await cluster.Host.AddTaskAsync(cluster.Service("shop_web"), 1, TaskState.Running, FakeNode.Id.Value);
        Assert.That(AssignmentBuilder.Of(task, TaskState.Running, cluster.State).RestrictsSockets);
        Assert.That(ProblemsOf(cluster.State, ProblemKind.Socket), Is.Empty);

        await cluster.Host.ApplyAsync(Change.Update(task with { Status = task.Status with { RefusedRequest = "POST /containers/create" } }));
        var finding = ProblemsOf(cluster.State, ProblemKind.Socket).Single().Finding;
        Assert.That(finding.Summary, Does.Contain("shop_web refused POST /containers/create"));
        Assert.That(finding.Fix, Does.Contain("swarmnet.docker-socket=cluster"));

        await cluster.OkAsync(Deploy, Compose($"{Mounted}, deploy: {{ labels: [swarmnet.docker-socket={mode}] }}"));
        Assert.That(cluster.Service("shop_web").TemplateRevision, Is.EqualTo(2));
        Assert.That(ProblemsOf(cluster.State, ProblemKind.Socket), Is.Empty);
    }

    [Test]
    public async Task An_older_service_keeps_its_socket_and_tasks_and_has_a_problem_until_it_states_a_mode()
    {
        await using var cluster = await StartClusterAsync();
        await cluster.OkAsync(Deploy, Compose(Mounted));
        await cluster.Host.MakeOlderAsync(cluster.Service("shop_web"));
        await cluster.OkAsync(Deploy, Compose(Mounted));
        var task = await cluster.Host.AddTaskAsync(cluster.Service("shop_web"), 1, TaskState.Running, FakeNode.Id.Value);
        Assert.That(AssignmentBuilder.Of(task, TaskState.Running, cluster.State).RestrictsSockets, Is.False);
        Assert.That(ProblemsOf(cluster.State, ProblemKind.Socket).Single().Finding.Fix, Does.Contain("swarmnet.docker-socket=inspect"));

        await cluster.OkAsync("service update -d --docker-socket cluster shop_web");
        Assert.That(cluster.Service("shop_web").TemplateRevision, Is.EqualTo(1));
        Assert.That(ProblemsOf(cluster.State, ProblemKind.Socket), Is.Empty);
    }

    private static Mount Bind(string source, bool isReadOnly) => new() { Type = MountType.Bind, Source = source, Target = "/mount", ReadOnly = isReadOnly };

    private IEnumerable<string> Redirect(Assignment task, bool isReadOnly, params string[] sources) => _sockets
        .Redirect(new ContainerSpec { Image = "app", Mounts = [.. sources.Select(source => Bind(source, isReadOnly))] }, task)
        .Mounts.Select(mount => mount.Source);

    internal static HttpClient ClientOf(string path) => new(new SocketsHttpHandler
    {
        ConnectCallback = async (_, ct) =>
        {
            var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), ct);
            return new NetworkStream(socket, ownsSocket: true);
        },
    })
    {
        BaseAddress = new("http://host"),
    };
}
