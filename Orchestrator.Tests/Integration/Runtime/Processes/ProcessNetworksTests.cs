using System.Diagnostics;
using System.Globalization;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Processes;
using Orchestrator.Tests.Support.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Processes;

namespace Orchestrator.Tests.Integration.Runtime.Processes;

/// <summary>
/// Processes with their own network namespaces. The test attaches them with <c>ip</c>, using a veth pair with both
/// ends in the task's namespace, so nothing is left on the host.
/// </summary>
[Parallelizable(ParallelScope.None)]
[Category("Lab"), Category("Component")]
public sealed class ProcessNetworksTests
{
    private static readonly RuntimeNetwork Network = new(new NetworkId("net1"), "my_net", "gate@1 addr@10.0.1.5 gw@10.0.1.1");
    private readonly List<int> _joined = [];
    private ProcessHost _host = null!;
    private string _resolver = "";
    private Func<Task> _beforeJoin = () => Task.CompletedTask;
    private Func<Task> _afterJoin = () => Task.CompletedTask;

    [SetUp]
    public void SetUp()
    {
        if (!Environment.IsPrivilegedProcess)
            Assert.Ignore("networks of processes need root");
        _joined.Clear();
        _beforeJoin = _afterJoin = () => Task.CompletedTask;
        _host = new ProcessHost(JoinAsync);
        _resolver = Path.Combine(Directory.CreateDirectory(Path.Combine(_host.DataDir, "resolv")).FullName, "t1");
        File.WriteAllText(_resolver, "nameserver 10.0.1.1\n");
    }

    [TearDown]
    public async Task TearDown()
    {
        if (_host is not null)
            await _host.DisposeAsync();
    }

    [Test]
    public async Task A_task_has_addresses_name_servers_hosts_and_ports_of_its_own()
    {
        var task = Joined("ip -o -4 addr; cat /etc/resolv.conf /etc/hosts; echo $PORT $SWARMNET_PORT_80") with
        {
            NetworkPorts = [new PortConfig { Target = 80, Published = 8080 }],
        };
        task = task with { Container = task.Container with { Hosts = ["10.9.9.9 db"] } };
        await _host.RunAsync(task);
        var log = await _host.LogAsync(task.TaskId.Value);
        Assert.That(log, Does.Contain("127.0.0.1/8").And.Contain("10.0.1.5/32"));
        Assert.That(log, Does.EndWith($"""
            nameserver 10.0.1.1
            127.0.0.1 localhost
            ::1 localhost ip6-localhost ip6-loopback
            10.0.1.5 {Environment.MachineName}
            10.9.9.9 db
            80 80

            """));
        Assert.That(File.ReadAllText("/etc/hosts"), Does.Not.Contain("10.9.9.9"), "the host's own");
    }

    [Test]
    public async Task The_supervisor_stays_in_the_hosts_network_and_files()
    {
        var id = await _host.StartAsync(Joined("exec sleep 1000"));
        var run = RunRecord.Load(_host.PathOf(id, "run"))!;
        foreach (var kind in new[] { "net", "mnt" })
        {
            Assert.That(Space(run.ShimPid, kind), Is.EqualTo(Space(Environment.ProcessId, kind)));
            Assert.That(Space(run.Pid, kind), Is.Not.EqualTo(Space(Environment.ProcessId, kind)));
        }
        var threads = Directory.GetDirectories($"/proc/{run.ShimPid}/task").Select(thread => new FileInfo(thread + "/ns/net").LinkTarget);
        Assert.That(threads, Is.All.EqualTo(Space(Environment.ProcessId, "net")));
    }

    [Test]
    public async Task A_task_that_cannot_join_is_not_started_and_the_next_attempt_is_a_new_one()
    {
        var marks = Path.Combine(_host.DataDir, "marks");
        _beforeJoin = () => throw new RuntimeException(RuntimeFailure.Pending, "the router is not there yet");
        var id = await _host.Runtime.PrepareAsync(Joined($"echo up >>{marks}; exec sleep 1000"), default);
        var e = await Failing.Of(() => _host.Runtime.StartAsync(id, default));
        Assert.That((e.Failure, e.Message), Is.EqualTo((RuntimeFailure.Pending, "the router is not there yet")));
        Assert.That((await _host.Runtime.InspectAsync(id, default))!.State, Is.EqualTo(ContainerState.Created));
        _beforeJoin = () => Task.CompletedTask;
        await _host.Runtime.StartAsync(id, default);
        await ProcessHost.AwaitAsync(_host.Runtime, id, _ => File.Exists(marks), "its start");
        Assert.That(await File.ReadAllTextAsync(marks), Is.EqualTo("up\n"));
    }

    [Test]
    public async Task A_supervisor_that_is_killed_before_the_program_runs_costs_an_attempt()
    {
        _afterJoin = () =>
        {
            LibC.kill(ProcessOf(_joined[^1]), LibC.SIGKILL);
            return Task.CompletedTask;
        };
        var id = await _host.Runtime.PrepareAsync(Joined("exec sleep 1000"), default);
        var e = await Failing.Of(() => _host.Runtime.StartAsync(id, default));
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Unavailable), e.Message);
        _afterJoin = () => Task.CompletedTask;
        await _host.Runtime.StartAsync(id, default);
        Assert.That((await _host.Runtime.InspectAsync(id, default))!.State, Is.EqualTo(ContainerState.Running));
    }

    [TestCase(false, TestName = "A_daemon_that_is_killed_before_the_task_has_joined_leaves_nothing_that_runs")]
    [TestCase(true, TestName = "A_daemon_that_is_killed_after_its_word_leaves_a_task_that_runs")]
    public async Task The_daemon_is_killed_at(bool afterSignal)
    {
        var id = await _host.Runtime.PrepareAsync(Joined("exec sleep 1000"), default);
        // The shell plays the daemon: only it holds the other end of the pipe on which the shim waits.
        var word = afterSignal ? "read thread; echo $thread; printf g >&3; kill -9 $$" : "read thread; echo $thread; kill -9 $$";
        var start = new ProcessStartInfo("/bin/bash",
            ["-c", $"coproc {{ exec {ProcessHost.SelfPath} task-shim {_host.PathOf(id, "")}; }}; exec 3>&${{COPROC[1]}} <&${{COPROC[0]}}; {word}"])
        {
            RedirectStandardOutput = true,
            Environment = { ["DOTNET_EnableDiagnostics"] = "0" },
        };
        using var daemon = Process.Start(start)!;
        var thread = int.Parse((await daemon.StandardOutput.ReadLineAsync())!, CultureInfo.InvariantCulture);
        await daemon.WaitForExitAsync();

        if (afterSignal)
            await ProcessHost.AwaitAsync(_host.Runtime, id, seen => seen.State == ContainerState.Running, "its start");
        else
            await ProcessHost.AwaitAsync(_host.Runtime, id, _ => !ProcessHost.Lives(thread), "the end of the supervisor");
        await using var next = _host.Another();
        var found = (await next.ListAsync(default)).Single();
        Assert.That(found.State, Is.EqualTo(afterSignal ? ContainerState.Running : ContainerState.Created));
        await next.StartAsync(id, default);
        Assert.That((await next.InspectAsync(id, default))!.State, Is.EqualTo(ContainerState.Running));
        Assert.That(_joined, Has.Count.EqualTo(afterSignal ? 0 : 1));
    }

    [Test]
    public async Task A_health_check_runs_where_the_task_is()
    {
        var task = Joined("exec sleep 1000");
        var health = new HealthCheck
        {
            Test = ["CMD-SHELL", "ip addr | grep -q 10.0.1.5 && grep -q 10.0.1.1 /etc/resolv.conf && test $PWD = /tmp"],
            Interval = TimeSpan.FromMilliseconds(100), Retries = 100,
        };
        task = task with { Container = task.Container with { Health = health, Dir = "/tmp" } };
        var id = await _host.StartAsync(task);
        await ProcessHost.AwaitAsync(_host.Runtime, id, seen => seen.Health == ContainerHealth.Healthy, "its health");
    }

    [Test]
    public async Task A_sidecar_shares_the_network_and_DNS_settings_of_its_task()
    {
        var task = Joined("exec sleep 1000");
        var sidecar = ProcessHost.Shell("ip -o -4 addr; cat /etc/resolv.conf") with
        {
            Shared = [new SharedSource(task.TaskId, new Dependency("web") { Network = true })],
        };
        var e = await Failing.Of(() => _host.Runtime.PrepareAsync(sidecar, default));
        Assert.That((e.Failure, e.Message),
            Is.EqualTo((RuntimeFailure.Pending, "waiting for web to run on this node: this task shares its network")));
        await _host.Runtime.PrepareAsync(task, default);
        await _host.Runtime.PrepareAsync(sidecar, default);
        e = await Failing.Of(() => _host.Runtime.StartAsync(sidecar.TaskId.Value, default));
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Pending), "it does not run yet");
        await _host.Runtime.StartAsync(task.TaskId.Value, default);
        await _host.RunAsync(sidecar);
        Assert.That(await _host.LogAsync(sidecar.TaskId.Value), Does.Contain("10.0.1.5").And.EndWith("nameserver 10.0.1.1\n"));
    }

    [Test]
    public async Task The_network_none_has_nothing_but_the_loopback()
    {
        var task = ProcessHost.Shell("ip -o link; ip -o -4 addr") with { NodeNetwork = NodeNetworks.None };
        await _host.RunAsync(task);
        var lines = (await _host.LogAsync(task.TaskId.Value)).TrimEnd().Split('\n');
        Assert.That(lines, Has.Length.EqualTo(2).And.All.Contains(" lo"));
        Assert.That(lines[0], Does.Contain("LOOPBACK,UP"));
    }

    [Test]
    public async Task The_network_host_is_that_of_the_host()
    {
        var id = await _host.StartAsync(ProcessHost.Shell("exec sleep 1000") with { NodeNetwork = NodeNetworks.Host });
        Assert.That(Space((await _host.Runtime.InspectAsync(id, default))!.Pid, "net"), Is.EqualTo(Space(Environment.ProcessId, "net")));
    }

    [TestCase("bridge", "", "requires Docker")]
    [TestCase("", "macvlan", "macvlan")]
    public async Task Networks_that_require_Docker_are_refused(string node, string driver, string word)
    {
        var task = ProcessHost.Shell("true") with
        {
            NodeNetwork = node, Networks = driver.Length == 0 ? [] : [Network with { EngineDriver = driver }],
        };
        var e = await Failing.Of(() => _host.Runtime.PrepareAsync(task, default));
        Assert.That(e.Failure, Is.EqualTo(RuntimeFailure.Rejected));
        Assert.That(e.Message, Does.Contain(word).And.Contain("plain processes"));
    }

    [Test]
    public async Task Name_servers_stay_when_the_host_replaces_its_own()
    {
        var fifo = Path.Combine(_host.DataDir, "fifo");
        var id = await _host.Runtime.PrepareAsync(
            Joined($"mkfifo {fifo}; while read word <{fifo}; do cat /etc/resolv.conf; done"), default);
        // A host whose resolv.conf is a link into the directory of systemd-resolved, which has a file there.
        var etc = Path.Combine(_host.DataDir, "etc");
        var script = $"""
            mount --make-rprivate /; mount -t tmpfs run /run; mkdir -p /run/systemd/resolve; echo host >/run/systemd/resolve/stub-resolv.conf
            cp -a /etc {etc}; ln -sf ../run/systemd/resolve/stub-resolv.conf {etc}/resolv.conf; mount --bind {etc} /etc
            (echo g; cat) | {ProcessHost.SelfPath} task-shim {_host.PathOf(id, "")} >{_host.DataDir}/thread &
            until [ -p {fifo} ]; do sleep 0.02; done
            echo new >/run/new; mv /run/new /run/systemd/resolve/stub-resolv.conf; echo 1 >{fifo}
            """;
        using var host = Process.Start(new ProcessStartInfo("unshare", ["--mount", "/bin/sh", "-ec", script]) { RedirectStandardInput = true })!;
        host.StandardInput.Close();
        Assert.That(await _host.FirstLineAsync(id), Is.EqualTo("nameserver 10.0.1.1"));
        await host.WaitForExitAsync();
    }

    [Test]
    public async Task Lost_resolv_conf_and_hosts_mounts_are_restored()
    {
        var id = await _host.StartAsync(Joined("exec sleep 1000"));
        var pid = (await _host.Runtime.InspectAsync(id, default))!.Pid;
        await RunAsync("nsenter", $"--mount=/proc/{pid}/ns/mnt", "umount", "/etc/resolv.conf", "/etc/hosts");
        await ProcessHost.AwaitAsync(_host.Runtime, id, _ =>
        {
            var mounts = File.ReadAllText($"/proc/{pid}/mountinfo");
            return mounts.Contains("/resolv/t1 ") && mounts.Contains($"/{id}/hosts ");
        }, "its files");
    }

    private RuntimeTask Joined(string line) =>
        ProcessHost.Shell(line) with { Networks = [Network], ResolverFile = _resolver };

    private async Task JoinAsync(TaskId task, int pid, ImmutableArray<string> attachments, CancellationToken ct)
    {
        _joined.Add(pid);
        await _beforeJoin();
        Assert.That(attachments, Is.EqualTo(new[] { Network.Attachment }));
        await RunAsync("nsenter", $"--net=/proc/{pid}/ns/net", "/bin/sh", "-ec",
            "ip link add eth0 type veth peer name far; ip addr add 10.0.1.5/32 dev eth0; ip link set eth0 up");
        await _afterJoin();
    }

    private static async Task RunAsync(string file, params string[] args)
    {
        using var process = Process.Start(file, args);
        await process.WaitForExitAsync();
        if (process.ExitCode != 0)
            throw new RuntimeException(RuntimeFailure.Pending, $"{file} ended with {process.ExitCode}");
    }

    private static string? Space(int pid, string kind) => new FileInfo($"/proc/{pid}/ns/{kind}").LinkTarget;

    /// <summary>The process ID of a thread.</summary>
    private static int ProcessOf(int thread) => int.Parse(
        File.ReadLines($"/proc/{thread}/status").First(line => line.StartsWith("Tgid:", StringComparison.Ordinal))[5..],
        CultureInfo.InvariantCulture);
}
