using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Unit.Tasks;

namespace Orchestrator.Tests.Unit.Networks;

/// <summary>How an agent runs a task that has networks.</summary>
internal sealed class TaskNetworkTests
{
    private static readonly PortConfig Published = new() { Target = 80, Published = 8080, Mode = PublishMode.Host };

    [Test]
    public async Task Networks_are_prepared_before_the_container_and_released_after_it()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Networked()));
        await rig.UntilAsync(1, TaskState.Running);
        var prepared = rig.Runtime.Prepared[Assignments.Id(1)];
        Assert.That(prepared.Networks.Single().Attachment, Is.EqualTo("addr@10.0.1.5"));
        Assert.That(prepared.ResolverFile, Is.EqualTo($"/resolv/{Assignments.Id(1)}"));
        Assert.That(rig.Network.Released, Is.Empty);

        rig.Worker.Apply(Assignments.Remove(1, Assignments.Id(1)));
        await rig.UntilForgottenAsync(1);
        Assert.That(rig.Network.Released, Is.EqualTo(new[] { Assignments.Id(1) }));
    }

    [Test]
    public async Task Host_ports_bypass_the_runtime_and_appear_in_the_task_status()
    {
        await using var rig = await new WorkerRig().StartAsync();
        var chosen = Published with { Published = 0, Target = 81 };
        rig.Runtime.OnStart = container => container with { Health = ContainerHealth.Healthy };
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Networked() with
        {
            HostPorts = [Published, chosen], IngressPorts = [new PortConfig { Target = 90 }],
        }));
        await rig.UntilAsync(1, TaskState.Running);
        var prepared = rig.Runtime.Prepared[Assignments.Id(1)];
        Assert.That(prepared.HostPorts, Is.Empty);
        Assert.That(prepared.NetworkPorts.Select(port => port.Target), Is.EqualTo(new[] { 80, 81, 90 }));
        var reported = rig.StatusOf(1)!.Ports;
        Assert.That(reported[0], Is.EqualTo(Published));
        Assert.That(reported[1].Published, Is.GreaterThan(0), "a number was chosen");
    }

    [Test]
    public async Task While_networking_is_unavailable_the_task_waits_and_reports_why()
    {
        await using var rig = await new WorkerRig().StartAsync();
        var isInstalled = false;
        rig.Network.BeforePrepare = (_, _) => Volatile.Read(ref isInstalled)
            ? Task.CompletedTask
            : throw new NetworkException("nft is missing: install nftables");
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Networked()));
        await Eventually.True("the reason is told",
            () => rig.StatusOf(1)?.Error == "network: nft is missing: install nftables");
        Assert.That(rig.StatusOf(1)!.State, Is.EqualTo(TaskState.Preparing));
        Volatile.Write(ref isInstalled, true);
        await rig.Clock.UntilTimerAsync(TimeSpan.FromMilliseconds(250));
        rig.Clock.Advance(TimeSpan.FromMilliseconds(250));
        await rig.UntilAsync(1, TaskState.Running);
        Assert.That(rig.StatusOf(1)!.Error, Is.Empty);
    }

    [Test]
    public async Task A_container_starts_only_after_the_ports_that_the_engine_binds_obey_the_firewall()
    {
        await using var rig = await new WorkerRig().StartAsync();
        var (hasRules, hasStarted) = (false, false);
        rig.Network.WaitForRules = () => Volatile.Read(ref hasRules)
            ? Task.CompletedTask
            : throw new NetworkException("no rules");
        rig.Runtime.OnStart = container =>
        {
            Volatile.Write(ref hasStarted, true);
            return container with { Health = ContainerHealth.Healthy };
        };
        rig.Worker.Apply(
            Assignments.Complete(1, Assignments.Networked() with { Networks = [], HostPorts = [Published] }));
        await Eventually.True("the task waits or starts",
            () => rig.StatusOf(1)?.Error == "network: no rules" || Volatile.Read(ref hasStarted));
        Assert.That(Volatile.Read(ref hasStarted), Is.False);
        Volatile.Write(ref hasRules, true);
        await rig.AdvanceUntilAsync(1, TaskState.Running, TimeSpan.FromMilliseconds(250));
    }

    [Test]
    public async Task A_task_is_running_once_it_listens_on_its_ports()
    {
        await using var rig = await new WorkerRig().StartAsync();
        // This process stands in for the container, so the container's network is the host's.
        rig.Runtime.OnStart = container => container with { Pid = Environment.ProcessId };
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Any, 0));
        var port = (uint)((IPEndPoint)socket.LocalEndPoint!).Port;
        rig.Worker.Apply(Assignments.Complete(1, Assignments.Networked() with
        {
            IngressPorts = [new PortConfig { Target = port }],
        }));
        await rig.Clock.UntilTimerAsync(TimeSpan.FromMilliseconds(50));
        Assert.That(rig.StatusOf(1)!.Message, Is.EqualTo($"waiting for the task to listen on port {port}"));
        socket.Listen();
        await rig.AdvanceUntilAsync(1, TaskState.Running, TimeSpan.FromMilliseconds(50));
    }

    [Test]
    public async Task An_exit_is_detected_while_waiting_for_the_task_to_listen()
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Runtime.SendsEvents = false; // the exit is to be the only reason to inspect the container again
        rig.Worker.Apply(Assignments.Change(0, Assignments.Networked() with { HostPorts = [Published] }));
        await rig.Clock.UntilTimerAsync(TimeSpan.FromMilliseconds(50));
        rig.Clock.Advance(TimeSpan.FromMilliseconds(200));
        rig.Runtime.SendsEvents = true;
        rig.Runtime.Exit(Assignments.Id(1), 1);
        await rig.UntilAsync(1, TaskState.Failed);
    }

    [TestCase("0500000A:0050", "01", true)]
    [TestCase("0500000A:0050", "08", true)]
    [TestCase("0500000A:0050", "04", true)] // closed by the program, but not yet acknowledged
    [TestCase("0500000A:0050", "09", true)]
    [TestCase("0500000A:0050", "0B", true)]
    [TestCase("0500000A:0050", "05", false)] // the client has acknowledged everything
    [TestCase("0500000A:0050", "06", false)] // TIME_WAIT
    [TestCase("0500000A:9C40", "01", false)] // an outgoing connection
    public void A_task_is_in_use_while_there_are_connections_to_ports_that_it_listens_on(
        string local, string state, bool isInUse) => Assert.That(
            ListeningPorts.AreInUse(
            [
                "   0: 00000000:0050 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1 0 100",
                $"   1: {local} 0A02000A:C350 {state} 00000000:00000000 00:00000000 00000000     0        0 1 1 0 100",
            ], onlyUnserved: false),
            Is.EqualTo(isInUse));

    [TestCase("01", "00000000:00000000", 0, false)] // idle
    [TestCase("01", "00000000:00000012", 0, true)] // not read
    [TestCase("08", "00000012:00000000", 0, true)] // not sent
    [TestCase("04", "00000012:00000000", 0, true)] // not sent, and closed by the program
    [TestCase("04", "00000001:00000000", 0, false)] // only the FIN is unacknowledged
    [TestCase("03", "00000000:00000000", 0, true)] // SYN_RECV: no room in the accept queue
    [TestCase("06", "00000000:00000012", 0, false)] // TIME_WAIT
    [TestCase("01", "00000000:00000000", 1, true)] // not accepted
    public void A_connection_is_unserved_until_it_is_accepted_and_its_queues_are_empty(
        string state, string queues, int waiting, bool isUnserved) => Assert.That(
            ListeningPorts.AreInUse(
            [
                $"   0: 00000000:0050 00000000:0000 0A 00000000:{waiting:X8} 00:00000000 00000000     0        0 1 1 0 100",
                $"   1: 0500000A:0050 0A02000A:C350 {state} {queues} 00:00000000 00000000     0        0 1 1 0 100",
            ], onlyUnserved: true),
            Is.EqualTo(isUnserved));

    [TestCase("00000000:0050", "0A", true)]
    [TestCase("0500000A:0050", "0A", true)]
    [TestCase("00000000000000000000000000000000:0050", "0A", true)]
    [TestCase("0100007F:0050", "0A", false)] // loopback is unreachable from outside
    [TestCase("00000000000000000000000001000000:0050", "0A", false)]
    [TestCase("0000000000000000FFFF00000100007F:0050", "0A", false)] // ::ffff:127.0.0.1
    [TestCase("B80D012000000000000000000100007F:0050", "0A", true)] // 2001:db8::7f00:1
    [TestCase("0500000A:0050", "01", false)] // a connection
    public void Listening_sockets_are_read_from_the_kernels_table(string local, string state, bool listens) =>
        Assert.That(
            ListeningPorts.ListeningIn(
            [
                "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode",
                $"   0: {local} 00000000:0000 {state} 00000000:00000000 00:00000000 00000000     0        0 1 1 0 100",
            ]),
            Is.EqualTo(listens ? new uint[] { 80 } : []));
}
