using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.Tests.Unit.Networks;

internal sealed class TcpListenersTests
{
    [TestCase("0.0.0.0", true)]
    [TestCase("::", true)]
    [TestCase("127.0.0.11", false)]
    [TestCase("::ffff:127.0.0.11", false)]
    [TestCase("::1", false)]
    public void A_socket_counts_once_it_listens_beyond_the_loopback(string text, bool counts)
    {
        var address = IPAddress.Parse(text);
        using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        if (address.IsIPv4MappedToIPv6)
            socket.DualMode = true;
        socket.Bind(new IPEndPoint(address, 0));
        var bound = (IPEndPoint)socket.LocalEndPoint!;
        Assert.That(TcpListeners.In(""), Does.Not.Contain(bound));

        socket.Listen();

        Assert.That(TcpListeners.In(""), Does.Contain(bound));
        Assert.That(ListeningPorts.Satisfy(Environment.ProcessId, ports => ports.Contains((uint)bound.Port)), Is.EqualTo(counts));
    }

    [Test]
    public void A_list_may_span_several_datagrams()
    {
        var listeners = Enumerable.Range(0, 200).Select(_ => new TcpListener(IPAddress.Loopback, 0)).ToList();
        try
        {
            listeners.ForEach(listener => listener.Start());
            Assert.That(TcpListeners.In(""), Is.SupersetOf(listeners.Select(listener => listener.LocalEndpoint)));
        }
        finally
        {
            listeners.ForEach(listener => listener.Dispose());
        }
    }

    [Test]
    public void A_process_that_is_gone_listens_on_nothing() => Assert.That(ListeningPorts.Satisfy(int.MaxValue, ports => ports.Count > 0), Is.False);
}
