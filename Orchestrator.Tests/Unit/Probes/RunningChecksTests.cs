using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.Tests.Unit.Probes;

internal sealed class RunningChecksTests
{
    [Test]
    public void A_port_belongs_to_a_check_only_while_that_task_runs_the_check([Values] bool isTcp)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, isTcp ? SocketType.Stream : SocketType.Dgram, ProtocolType.Unspecified);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        if (isTcp)
            socket.Listen();
        var (checks, port) = (new RunningChecks(), new TaskPort(new("web"), ((IPEndPoint)socket.LocalEndPoint!).Port, isTcp));

        checks.Add(Environment.ProcessId, port.Task);
        Assert.That((checks.Hold(port), checks.Hold(port with { Task = new("other") })), Is.EqualTo((true, false)));
        checks.Remove(Environment.ProcessId);
        Assert.That(checks.Hold(port), Is.False);
    }
}
