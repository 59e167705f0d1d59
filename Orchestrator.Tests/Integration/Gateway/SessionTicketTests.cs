using Orchestrator.NodeAgent.Gateway.Proxy;
using static Orchestrator.Tests.Support.Gateway.Proxy.ProxyRig;

namespace Orchestrator.Tests.Integration.Gateway;

internal sealed class SessionTicketTests
{
    [Test]
    public async Task A_handshake_issues_one_ticket_which_resumes_the_session()
    {
        using var folder = new TemporaryDirectory();
        await using var rig = await StartAsync();
        rig.Apply(new ProxyConfig { Certificates = [Certificate(Host)] });
        await ConnectAsync("-sess_out");

        Assert.That((await ConnectAsync("-sess_out")).Split('\n'), Has.One.Contains("New Session Ticket arrived"));
        Assert.That(await ConnectAsync("-sess_in"), Does.Contain("Reused, TLSv1.3"));

        async Task<string> ConnectAsync(string option) => (await Programs.RunAsync(
            "sh", "-c", $@"printf 'GET / HTTP/1.0\r\n\r\n' | openssl s_client -ign_eof -servername {Host} "
            + $"-connect 127.0.0.1:{rig.PortOf(ListenerKind.Https)} {option} {folder.Child("session")}")).All;
    }
}
