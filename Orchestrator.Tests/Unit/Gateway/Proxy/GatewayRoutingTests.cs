using System.Net;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Orchestrator.NodeAgent.Gateway.Proxy;
using Orchestrator.Tests.Support.Gateway.Proxy;
using static Orchestrator.Tests.Support.Gateway.Proxy.ProxyRig;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

internal sealed class GatewayRoutingTests
{
    private const string Challenge = "/.well-known/acme-challenge/";

    [Test]
    public async Task Hosts_and_whole_path_segments_select_the_service()
    {
        await using var rig = await StartAsync();
        rig.Apply(
            await AtAsync("root", Host), await AtAsync("api", Host, "/api"), await AtAsync("v2", Host, "/api/v2"),
            await AtAsync("any", "*.apps.test"), await AtAsync("docs", "one.apps.test", "/docs"));
        (string Host, string Target, string Expected)[] cases =
        [
            (Host, "/", "root"), ("SHOP.Test.:8080", "/x", "root"), (Host, "/apiary", "root"), (Host, "/x?/api", "root"),
            (Host, "/api", "api"), (Host, "/api/", "api"), (Host, "/api?x", "api"), (Host, "/api/v20", "api"),
            (Host, "/api/v2/users", "v2"), (Host, "//api", "api"), (Host, "/%61pi/x", "api"), (Host, "/api%2Fv2", "v2"),
            (Host, "/api;jsessionid=1/x", "api"), (Host, "/api/.hidden", "api"), (Host, $"http://{Host}/api", "api"),
            (Host, "/x/../api", "dot segment"), (Host, "/api/%2e%2e/x", "dot segment"), (Host, "/x/..;/api", "dot segment"),
            (Host, "/x/..%2fapi", "dot segment"), (Host, "/x\\..\\api", "dot segment"),
            ("two.apps.test", "/a/../b", "any"), ("one.apps.test", "/docs", "docs"), ("one.apps.test", "/", "any"),
            ("apps.test", "/", "no route"), ("a.b.apps.test", "/", "no route"), ("127.0.0.1", "/", "no route"),
            ("[::1]", "/", "no route"),
        ];
        foreach (var (host, target, expected) in cases)
            Assert.That((await rig.RawGetAsync(target, host: host)).Split("\r\n\r\n")[1], Does.Contain(expected), $"{host} {target}");
        Assert.That(rig.Report.Unrouted, Is.EqualTo(4));

        rig.Apply(await AtAsync("rest", "*"), await AtAsync("api2", Host, "/api"));
        (string Host, string Expected)[] others = [("127.0.0.1", "rest"), ("a.b.test", "rest"), (Host, "no route")];
        foreach (var (host, expected) in others)
            Assert.That((await rig.RawGetAsync("/", host: host)).Split("\r\n\r\n")[1], Does.Contain(expected), host);
        Assert.That(await rig.RawGetAsync("/.well-known/acme-challenge/abc", host: "a.b.test"), Does.Contain("no route"));

        async Task<ProxyService> AtAsync(string name, string host, string path = "") =>
            Service(name, (await rig.TaskAsync(name)).Spec).At(host, path);
    }

    [TestCase("/api", "/")]
    [TestCase("/api?a=/b", "/?a=/b")]
    [TestCase("/api/a%2Fb//c?d", "/a%2Fb//c?d")]
    [TestCase("//%61pi/x", "/x")]
    public async Task A_prefix_is_stripped_and_reported(string target, string expected)
    {
        await using var rig = await StartAsync();
        var task = await rig.TaskAsync("api");
        rig.Apply(Service("api", task.Spec).At(Host, "/api").With(new GatewayPolicy { StripsPrefix = true }));
        await rig.RawGetAsync(target, "X-Forwarded-Prefix: /forged\r\n");
        Assert.That((task.Requests.Single().Target, task.Headers["X-Forwarded-Prefix"]), Is.EqualTo((expected, "/api")));
        Assert.That(await rig.RawGetAsync("/api?a", "Accept: text/html\r\n"), Does.Contain("Location: /api/?a\r\n"));
    }

    [Test]
    public async Task HTTP_and_other_names_are_redirected_but_challenges_are_answered_first()
    {
        await using var rig = await StartAsync();
        var task = await rig.TaskAsync("shop.1");
        ImmutableArray<HttpRoute> routes =
        [
            new() { Host = Host, Tls = CertificateSource.Acme }, new() { Host = "own.test", Tls = CertificateSource.Secret },
            new() { Host = "www.shop.test", Tls = CertificateSource.Acme, RedirectTo = Host }, new() { Host = "plain.test" },
        ];
        var locked = Service("locked", task.Spec).With(http => http with
        {
            Routes = [new() { Host = "locked.test", Path = "/app", Tls = CertificateSource.Acme }],
            Gateway = new GatewayPolicy { BasicAuth = "", AllowedClients = ["192.0.2.0/24"] },
        });
        rig.Apply(new ProxyConfig
        {
            Services = [Service("shop", task.Spec).With(http => http with { Routes = routes, Gateway = new() { RedirectsToHttps = true } }), locked],
            Settings = new ProxySettings { AcmeThumbprint = "thumb" },
            Certificates = [Certificate(Host)],
        });
        Assert.That(await LocationAsync("http://shop.test:8080/a%2Fb?c"), Is.EqualTo("308 https://shop.test/a%2Fb?c"));
        Assert.That(await LocationAsync("http://www.shop.test/a?b"), Is.EqualTo("308 https://shop.test/a?b"));
        Assert.That(await rig.SendAsync("https://shop.test/"), Is.EqualTo("200 shop.1"));
        Assert.That(await rig.SendAsync("http://plain.test/"), Is.EqualTo("200 shop.1"));
        Assert.That(await rig.SendAsync("/", headers: "X-Forwarded-Proto: https"), Is.EqualTo("308"));
        foreach (var host in new[] { Host, "www.shop.test", "locked.test" })
            Assert.That(await rig.SendAsync($"http://{host}{Challenge}a-B_9"), Is.EqualTo("200 a-B_9.thumb"));
        Assert.That(await rig.SendAsync($"http://own.test{Challenge}token"), Is.EqualTo("200 shop.1"));
        Assert.That(await rig.RawGetAsync($"{Challenge}<script>"), Does.StartWith("HTTP/1.1 308"));

        async Task<string> LocationAsync(string url)
        {
            using var response = await rig.ResponseAsync(url);
            return $"{(int)response.StatusCode} {response.Headers.Location?.OriginalString}";
        }
    }

    [Test]
    public async Task The_server_name_selects_the_certificate_and_a_new_one_closes_no_connection()
    {
        await using var rig = await StartAsync();
        var service = Service("shop", (await rig.TaskAsync("shop.1")).Spec);
        var broken = Certificate("broken.test") with { PrivateKey = Certificate("other.test").PrivateKey };
        rig.Apply(new ProxyConfig { Services = [service], Certificates = [Certificate(Host), Certificate("*.apps.test"), broken] });
        await rig.SendAsync("https://shop.test/");
        await rig.SendAsync("https://one.apps.test/");
        await Assert.ThatAsync(() => rig.SendAsync("https://unknown.test/"), Throws.TypeOf<HttpRequestException>());
        await Assert.ThatAsync(() => rig.SendAsync("https://broken.test/"), Throws.TypeOf<HttpRequestException>());
        Assert.That(rig.Report.Problems.Single(), Does.StartWith("cannot load the certificate for broken.test"));

        rig.Apply(new ProxyConfig { Services = [service], Certificates = [Certificate(Host, "renewed")] });
        Assert.That(await rig.SendAsync("https://shop.test/"), Is.EqualTo("200 shop.1"));
        using var another = rig.NewClient();
        await another.GetStringAsync("https://shop.test/");
        Assert.That(rig.Presented, Is.EqualTo(new[] { "CN=shop.test", "CN=*.apps.test", "CN=renewed" }));
    }

    [Test]
    public async Task Response_headers_are_set_and_removed_and_the_applications_HSTS_passes()
    {
        await using var rig = await StartAsync();
        var policy = new GatewayPolicy { ResponseHeaders = [new() { Name = "X-Frame-Options", Value = "DENY" }, new() { Name = "server" }] };
        await rig.ServeAsync(
            http =>
            {
                http.Response.Headers.XFrameOptions = "SAMEORIGIN";
                http.Response.Headers.StrictTransportSecurity = "max-age=60";
                http.Response.Headers.SetCookie = new(["a=1", "b=2"]);
                return Task.CompletedTask;
            },
            http => http with { Gateway = policy });
        Assert.That(await rig.RawGetAsync("/"), Does.Contain("X-Frame-Options: DENY\r\n").And.Not.Contain("SAMEORIGIN")
            .And.Not.Contain("Server:").And.Contain("Strict-Transport-Security: max-age=60\r\n")
            .And.Contain("Set-Cookie: a=1\r\nSet-Cookie: b=2\r\n"));
        rig.Apply(Service("shop").With(policy));
        Assert.That(await rig.RawGetAsync("/"), Does.StartWith("HTTP/1.1 503").And.Contain("X-Frame-Options: DENY"));
    }

    [TestCase(HttpProtocols.Http1, "1.1")]
    [TestCase(HttpProtocols.Http2, "2.0")]
    public async Task A_connection_whose_port_has_left_the_mesh_is_served_once_more_and_closed(
        HttpProtocols protocol, string version)
    {
        await using var rig = await StartAsync();
        var task = await rig.TaskAsync("api.1", null, protocol, new(IPAddress.Parse("127.0.0.9"), rig.PortOf(ListenerKind.Mesh)));
        (rig.Client.DefaultRequestVersion, rig.Client.DefaultVersionPolicy) = (new Version(version), HttpVersionPolicy.RequestVersionExact);
        var service = rig.InMesh(Service("api", task.Spec));
        rig.Apply(service);
        await rig.Client.GetStringAsync("http://mesh/");
        Assert.That(rig.Report.Connections, Is.EqualTo(1));
        rig.Apply(service.With(http => http with { MeshPorts = [] }));
        Assert.That(await rig.Client.GetStringAsync("http://mesh/"), Is.EqualTo("api.1"));
        await Eventually.True("no connection", () => rig.Report.Connections == 0);
    }

    [Test]
    public async Task A_mesh_call_is_routed_by_its_destination_and_checked_against_the_allow_list()
    {
        await using var rig = await StartAsync();
        var port = rig.PortOf(ListenerKind.Mesh);
        var task = await rig.TaskAsync("api.1", at: new(IPAddress.Parse("127.0.0.9"), port));
        var api = rig.InMesh(Service("api", task.Spec with { HttpPort = 0 })) with
        {
            Policy = new NetworkPolicy
            {
                RestrictsCallers = true,
                AllowFrom = [new() { Service = new("web") }, new() { Service = new("cron"), Port = port + 1 }],
            },
        };
        rig.Apply(new ProxyConfig
        {
            Services = [api, Service("shop", (await rig.TaskAsync("shop.1")).Spec)],
            Callers = [Caller("web", "127.0.0.2"), Caller("cron", "127.0.0.3"), Caller("other", "127.0.0.4")],
        });
        Assert.That(await CallAsync("127.0.0.2"), Does.Contain("api.1"));
        Assert.That(task.Headers, Is.SupersetOf(new Dictionary<string, string>
        {
            ["X-Swarmnet-Caller"] = "blue/web", ["X-Swarmnet-Caller-Address"] = "127.0.0.2", ["Host"] = Host,
            ["X-Forwarded-For"] = "198.51.100.1, 127.0.0.2", ["X-Forwarded-Proto"] = "https",
        }));
        foreach (var denied in new[] { "127.0.0.3", "127.0.0.4", "127.0.0.5" })
            Assert.That(await CallAsync(denied), Does.StartWith("HTTP/1.1 403"));
        Assert.That(rig.Report.Requests.Select(counters => counters.Caller), Is.EquivalentTo(new[] { "web", "cron", "other", "unknown" }));

        static ProxyCaller Caller(string name, string address) =>
            new() { Service = new(name), Name = name, Namespace = "blue", Addresses = [address] };

        Task<string> CallAsync(string from) => rig.RawAsync(
            $"GET / HTTP/1.1\r\nHost: {Host}\r\nX-Swarmnet-Caller: admin\r\nX-Forwarded-For: 198.51.100.1\r\n"
            + "X-Forwarded-Proto: https\r\nConnection: close\r\n\r\n", ListenerKind.Mesh, from);
    }
}
