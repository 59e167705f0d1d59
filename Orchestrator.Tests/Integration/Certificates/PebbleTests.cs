using System.Net;
using System.Net.Sockets;
using Orchestrator.Control.Certificates;
using Orchestrator.Manager.Leader.Certificates;
using Orchestrator.Tests.Support.Certificates;

namespace Orchestrator.Tests.Integration.Certificates;

/// <summary>The ACME client against an independent CA on loopback.</summary>
[NonParallelizable]
[Category("Component")]
public sealed class PebbleTests
{
    [Test]
    public async Task A_private_CA_with_account_binding_issues_and_renews_after_each_mistake_is_named()
    {
        const string host = "shop.example.com", longHost = "a-name-of-more-than-sixty-four-characters.does-not-fit-a-common-name.test";
        await using var rig = new CertificateRig(await ApiHost.StartManagerAsync(), TimeProvider.System, settings =>
            new Uri(settings.DirectoryUrl).IsLoopback ? AcmeConnection.CreateHandler(settings) : throw new AssertionException("not the test's CA"));
        var isGateway = false;
        await using var responder = await ChallengeResponder.StartAsync(
            () => isGateway ? ServedCertificates.Thumbprint(rig.Host.State) : "another server");
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var names = NameServer.Start(socket, "127.0.0.1");
        var (port, managementPort) = (ReservedPort.Next(), ReservedPort.Next());
        await using var pebble = await PebbleServer.StartAsync(
            new PebbleSetup("127.0.0.1", port, managementPort, $"{socket.LocalEndPoint}") { HttpPort = responder.Port, RequiresBinding = true });
        await rig.OutputAsync($"certificate settings --acme-directory {pebble.DirectoryUrl} --acme-email admin@example.com");
        rig.Lead();
        await rig.DeployAsync(CertificatePlane.Spec(host));

        await FailsWithAsync("--acme-root FILE");
        await rig.OutputAsync("certificate settings --acme-root -", await File.ReadAllTextAsync(pebble.RootFile));
        await FailsWithAsync("requires external account binding");
        const string binding = $"certificate settings --acme-eab-key-id {PebbleServer.BindingId} --acme-eab-key-file -";
        await rig.OutputAsync(binding, PebbleServer.BindingKey.ToLowerInvariant());
        await FailsWithAsync("the CA responded with status 40");
        await rig.OutputAsync(binding, PebbleServer.BindingKey);
        await FailsWithAsync("could not validate the domain");

        isGateway = true;
        await rig.OutputAsync($"certificate renew {host}");
        var first = await rig.IssuedAsync(host);
        Assert.That(first.Issuer, Does.StartWith("Pebble Intermediate CA"));
        // The CA reuses the valid authorization, so no challenge is fetched.
        isGateway = false;
        await rig.OutputAsync("certificate settings --acme-email other@example.com");
        await rig.OutputAsync($"certificate renew {host}");
        Assert.That((await rig.IssuedAsync(host, first)).PrivateKey, Is.Not.EqualTo(first.PrivateKey));
        isGateway = true;
        await rig.DeployAsync(CertificatePlane.Spec(longHost, "acme", name: "forced"));
        await rig.IssuedAsync(longHost);
        await Eventually.True("three certificates in the CA's log", () => pebble.Issued == 3);

        Task FailsWithAsync(string error) =>
            rig.UntilAsync(host, row => row.Failure?.Error.Contains(error, StringComparison.Ordinal) == true);
    }
}
