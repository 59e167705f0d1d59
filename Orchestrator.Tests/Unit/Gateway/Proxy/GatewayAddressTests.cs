using Orchestrator.NodeAgent.Gateway.Proxy;
using Orchestrator.Tests.Support.Gateway.Proxy;
using static Orchestrator.Tests.Support.Gateway.Proxy.ProxyRig;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

internal sealed class GatewayAddressTests
{
    private static readonly ProxyService Shop = Service("shop").With(http => http with
    {
        Routes = [new() { Host = Host, Tls = CertificateSource.Internal }, new() { Host = "old", RedirectTo = Host }],
        Gateway = new GatewayPolicy { RedirectsToHttps = true },
    });

    [TestCase(8080u, "shop.test:8080", "https://shop.test:8443/a")]
    [TestCase(8080u, "shop.test", "https://shop.test/a")]
    [TestCase(80u, "shop.test", "https://shop.test:8443/a")]
    [TestCase(8080u, "old:8080", "http://shop.test:8080/a")]
    public async Task A_redirect_names_the_port_if_the_client_dialled_the_gateway(uint port, string host, string url)
    {
        await using var rig = await StartAsync();
        var placement = new GatewayPlacement { HttpPort = port, HttpsPort = 8443 };
        rig.Apply(new ProxyConfig { Services = [Shop], Settings = new() { Placement = placement } });
        Assert.That(await rig.RawGetAsync("/a", host: host), Does.Contain($"Location: {url}\r\n"));
    }

    [Test]
    public async Task The_health_path_needs_no_host_or_task_and_fails_when_the_node_has_left_the_gateway()
    {
        await using var rig = await StartAsync();
        rig.Apply(Shop);
        Assert.That(await rig.SendAsync(HealthEndpoint.HealthPath), Is.EqualTo("200 ok"));
        Assert.That(await rig.RawAsync($"OPTIONS {HealthEndpoint.HealthPath} HTTP/1.0\r\n\r\n"), Does.Contain(" 200 "));
        rig.Apply();
        using var response = await rig.ResponseAsync(HealthEndpoint.HealthPath);
        Assert.That(((int)response.StatusCode, response.Headers.ConnectionClose), Is.EqualTo((503, true)));
    }
}
