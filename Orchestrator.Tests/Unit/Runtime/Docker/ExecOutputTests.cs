using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

public sealed class ExecOutputTests
{
    [TestCase(int.MaxValue, true)]
    [TestCase(3, false)]
    public async Task Reading_ahead_waits_for_the_end_or_the_limit_and_loses_nothing(int limit, bool ends)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using var engine = await listener.AcceptSocketAsync();
        var output = new ExecOutput(client.GetStream(), isTerminal: true);

        var reading = output.ReadAheadAsync(limit, CancellationToken.None);
        Assert.That(reading.IsCompleted, Is.False, "an empty socket is not the end");
        await engine.SendAsync("abc"u8.ToArray());
        if (ends)
            engine.Shutdown(SocketShutdown.Send);
        await reading.WaitAsync(TimeSpan.FromMinutes(1));

        Assert.That(client.Available, Is.Zero);
        Assert.That((await output.ReadAsync(CancellationToken.None))?.Text, Is.EqualTo("abc"));
    }
}
