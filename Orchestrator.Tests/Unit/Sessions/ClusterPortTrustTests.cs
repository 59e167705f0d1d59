using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Tests.Support.Security;

namespace Orchestrator.Tests.Unit.Sessions;

[CancelAfter(30_000)]
public sealed class ClusterPortTrustTests
{
    [Test]
    public async Task An_open_connection_ends_when_its_CA_is_no_longer_trusted(CancellationToken ct)
    {
        var now = TimeProvider.System.GetUtcNow();
        using var old = new TestPki(now);
        using var next = new TestPki(now) { ClusterId = old.ClusterId };
        using var worker = old.Worker(now);
        using var first = old.Manager(now);
        using var last = next.Manager(now);
        using var both = last.With(last.CertificatePem, [last.CaPem, first.CaPem]);
        var identity = new LiveIdentity(first);
        var host = new HostContext(new DaemonOptions(), TimeProvider.System, NullLoggerFactory.Instance);
        await using var server = await ClusterServer.StartAsync(
            new IPEndPoint(IPAddress.Loopback, 0), identity, host, _ => { });
        using var client = ClusterConnector.ForNode(new LiveIdentity(worker), TimeProvider.System)
            .CreateStreamingClient(server.EndPoint.ToString(), TimeSpan.FromMinutes(1));
        (client.DefaultRequestVersion, client.DefaultVersionPolicy) = (new Version(2, 0), HttpVersionPolicy.RequestVersionExact);
        Assert.That(await RespondsAsync());

        // The worker cannot verify the new certificate, so only its open connection works from here on.
        identity.Replace(both);
        Assert.That(await RespondsAsync());
        identity.Replace(last);
        await Eventually.Get("the end of the connection", RespondsAsync, responds => !responds);

        async Task<bool> RespondsAsync()
        {
            try
            {
                using var response = await client.GetAsync(new Uri(ClusterPaths.Ca, UriKind.Relative), ct);
                return true;
            }
            catch (HttpRequestException)
            {
                return false;
            }
        }
    }
}
