using System.Net.Sockets;
using System.Text;
using Orchestrator.Core.Plugins;

namespace Orchestrator.Tests.Unit.Plugins;

public sealed class PluginConnectionTests
{
    /// <summary>Python's server closes a connection some time after its response, and does not announce it.</summary>
    [Test]
    public async Task Each_call_has_its_own_connection()
    {
        using var directory = new TemporaryDirectory();
        using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(directory.Child("socket")));
        listener.Listen();
        var redaction = new PluginRedaction(new PluginManifest { Name = "demo" }, new PluginRecord { Name = "demo" });
        using var plugin = new PluginConnection(directory.Child("socket"), redaction, TimeProvider.System);
        using var timeout = new CancellationTokenSource(Eventually.Patience);

        var call = plugin.PostAsync(new PluginCall("/v1/review", "{}"u8.ToArray()), timeout.Token);
        using var connection = await listener.AcceptAsync(timeout.Token);
        using var requests = new StreamReader(new NetworkStream(connection));
        Assert.That(await requests.ReadLineAsync(timeout.Token), Is.EqualTo("POST /v1/review HTTP/1.1"));
        await connection.SendAsync(Encoding.ASCII.GetBytes("HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\n{}"), timeout.Token);

        Assert.That((await call).Status, Is.EqualTo(200));
        Assert.That(await requests.ReadToEndAsync(timeout.Token), Does.EndWith("{}"), "the client closes the connection");
    }
}
