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
        Assert.That(EndPoints(), Does.Not.Contain(bound));

        socket.Listen();

        Assert.That(EndPoints(), Does.Contain(bound));
        Assert.That(ListeningPorts.Of(Environment.ProcessId).Contains((uint)bound.Port), Is.EqualTo(counts));
    }

    [Test]
    public void A_list_may_span_several_datagrams()
    {
        var listeners = Enumerable.Range(0, 200).Select(_ => new TcpListener(IPAddress.Loopback, 0)).ToList();
        try
        {
            listeners.ForEach(listener => listener.Start());
            Assert.That(EndPoints(), Is.SupersetOf(listeners.Select(listener => listener.LocalEndpoint)));
        }
        finally
        {
            listeners.ForEach(listener => listener.Dispose());
        }
    }

    [Test]
    public void A_process_that_is_gone_listens_on_nothing() => Assert.That(ListeningPorts.SocketsOf(int.MaxValue)?.Length, Is.Zero);

    [Test]
    public void The_IPv6_wildcard_accepts_IPv4_only_in_dual_mode([Values] bool isDual)
    {
        using var socket = new Socket(AddressFamily.InterNetworkV6, SocketType.Stream, ProtocolType.Tcp) { DualMode = isDual };
        socket.Bind(new IPEndPoint(IPAddress.IPv6Any, 0));
        socket.Listen();

        var listed = TcpListeners.In("")!.Single(one => one.EndPoint.Equals(socket.LocalEndPoint));

        Assert.That(listed.Accepts(IPAddress.Parse("10.0.1.5")), Is.EqualTo(isDual));
    }

    [TestCase("0100007F:0BB8", "0A", "127.0.0.1:3000")]
    [TestCase("00000000000000000000000001000000:0050", "0A", "[::1]:80")]
    [TestCase("0000000000000000FFFF00000501000A:0050", "0A", "[::ffff:10.0.1.5]:80")]
    [TestCase("0501000A:0050", "01", "")] // a connection
    public void Without_sock_diag_the_addresses_come_from_the_kernels_table(string local, string state, string expected)
    {
        var sockets = ListeningPorts.SocketsIn(
        [
            "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode",
            $"   0: {local} 00000000:0000 {state} 00000000:00000000 00:00000000 00000000     0        0 1 1 0 100",
        ]);
        Assert.That(string.Join(' ', sockets), Is.EqualTo(expected));
    }

    private static IEnumerable<IPEndPoint> EndPoints() => TcpListeners.In("")!.Select(socket => socket.EndPoint);
}
