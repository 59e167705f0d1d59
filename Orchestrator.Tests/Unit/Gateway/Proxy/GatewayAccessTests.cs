using System.Net;
using System.Text;
using Microsoft.AspNetCore.Http;
using Orchestrator.NodeAgent.Gateway.Proxy.Connections;
using Orchestrator.Tests.Support.Gateway.Proxy;
using static Orchestrator.Tests.Support.Gateway.Proxy.ProxyRig;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

internal sealed class GatewayAccessTests
{
    private const string Forged = "X-Forwarded-For: 203.0.113.9, 198.51.100.1\r\nX-Real-IP: 10.0.0.1\r\nForwarded: for=10.0.0.1\r\n"
        + "X-Forwarded-Proto: https\r\nX-Forwarded-Host: outer.test\r\nX_Forwarded_For: 10.0.0.1\r\nX-Swarmnet-Caller: admin\r\n"
        + "Proxy: http://10.0.0.1\r\ntraceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01\r\n";

    private const string Request = $"GET / HTTP/1.1\r\nHost: {Host}\r\nConnection: close\r\n\r\n";

    [Test]
    public async Task Forwarding_headers_are_replaced_unless_the_peer_is_trusted_and_trace_headers_pass()
    {
        await using var rig = await StartAsync();
        var task = await rig.TaskAsync("shop.1");
        rig.Apply(new ProxyConfig { Services = [Service("shop", task.Spec)], Settings = new() { TrustedProxies = ["127.0.0.2/32"] } });
        var expected = new Dictionary<string, string>
        {
            ["Host"] = Host, ["X-Forwarded-For"] = "127.0.0.1", ["X-Real-IP"] = "127.0.0.1", ["X-Forwarded-Proto"] = "http",
            ["X-Forwarded-Host"] = Host, ["traceparent"] = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
        };
        await rig.RawGetAsync("/", Forged);
        Assert.That(task.Headers, Is.EquivalentTo(expected));

        await rig.RawGetAsync("/", Forged, from: "127.0.0.2");
        Assert.That(task.Headers, Is.EquivalentTo(new Dictionary<string, string>(expected)
        {
            ["X-Forwarded-For"] = "203.0.113.9, 198.51.100.1, 127.0.0.2", ["X-Real-IP"] = "198.51.100.1",
            ["X-Forwarded-Proto"] = "https", ["X-Forwarded-Host"] = "outer.test", ["Forwarded"] = "for=10.0.0.1",
        }));
    }

    [Test]
    public async Task The_allow_list_applies_to_the_client_behind_a_trusted_proxy_or_a_PROXY_header()
    {
        await using var rig = await StartAsync();
        var task = await rig.TaskAsync("shop.1");
        rig.Apply(new ProxyConfig
        {
            Services = [Service("shop", task.Spec).With(new GatewayPolicy { AllowedClients = ["198.51.100.0/24", "2001:db8::/32"] })],
            Settings = new ProxySettings { TrustedProxies = ["127.0.0.2/32"], ProxyProtocolPeers = ["127.0.0.3/32"] },
        });
        const string Text = "PROXY TCP6 2001:db8::7 2001:db8::1 5000 443\r\n";
        const string Binary = "\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c\xc6\x33\x64\x07\x0a\0\0\x01\x13\x88\x01\xbb";
        Assert.That(await rig.RawGetAsync("/", "X-Forwarded-For: 198.51.100.1\r\n"), Does.StartWith("HTTP/1.1 403"));
        Assert.That(await rig.RawGetAsync("/", "X-Forwarded-For: 198.51.100.1:99\r\n", from: "127.0.0.2"), Does.StartWith("HTTP/1.1 200"));
        Assert.That(await rig.RawGetAsync("/", "X-Forwarded-For: 198.51.100.1, 203.0.113.9\r\n", from: "127.0.0.2"), Does.StartWith("HTTP/1.1 403"));
        Assert.That(await rig.RawAsync(Text + Request, from: "127.0.0.3"), Does.StartWith("HTTP/1.1 200"));
        Assert.That(await rig.RawAsync(Binary + Request, from: "127.0.0.3"), Does.StartWith("HTTP/1.1 200"));
        Assert.That(await rig.RawAsync(Request, from: "127.0.0.3"), Does.StartWith("HTTP/1.1 403"));
        Assert.That(await rig.RawAsync(Text + Request), Does.StartWith("HTTP/1.1 400"));
        Assert.That(await rig.RawAsync("PROXY TCP4 nonsense\r\n" + Request, from: "127.0.0.3"), Is.Empty);
        Assert.That(task.Requests.Select(request => request.Headers["X-Real-IP"]), Is.EqualTo(new[] { "198.51.100.1", "2001:db8::7", "198.51.100.7" }));
    }

    [Test]
    public void An_IPv4_peer_of_a_dual_stack_listener_is_an_IPv4_client() =>
        Assert.That(new RemoteClient(IPAddress.Parse("::ffff:192.0.2.1")).Text, Is.EqualTo("192.0.2.1"));

    // The examples of Apache's manual, "Password Formats".
    [TestCase("$2y$05$c4WoMPo3SXsafkva.HHa6uXQZWr7oboPiC2bT/r7q1BB8I2s0BRqC")]
    [TestCase("$apr1$r31.....$HqJZimcKQFAMYayBlzkrA/")]
    [TestCase("{SHA}VBPuJHI7uixaa6LQGWx4s+5GKNE=")]
    public async Task Basic_authentication_verifies_the_password_and_hides_it_from_the_task(string hash)
    {
        await using var rig = await StartAsync();
        var task = await rig.TaskAsync("shop.1");
        rig.Apply(Service("shop", task.Spec).With(new GatewayPolicy { BasicAuth = $"# users\r\n\r\nops:{hash}\r\n" }));
        Assert.That(await rig.RawGetAsync("/"), Does.StartWith("HTTP/1.1 401").And.Contain("WWW-Authenticate: Basic"));
        foreach (var wrong in new[] { "ops:wrong", "dev:myPassword", "ops:", "ops", $"ops:{hash}" })
            Assert.That(await LogInAsync(wrong), Does.StartWith("401"), wrong);
        Assert.That(await Task.WhenAll(LogInAsync("ops:myPassword"), LogInAsync("ops:myPassword")), Is.All.EqualTo("200 shop.1"));
        Assert.That(task.Headers, Does.Not.ContainKey("Authorization").And.ContainKey("X-Forwarded-User").WithValue("ops"));

        rig.Apply(Service("shop", task.Spec).With(new GatewayPolicy { BasicAuth = "" }));
        Assert.That(await LogInAsync("ops:myPassword"), Does.StartWith("401"));

        Task<string> LogInAsync(string credential) =>
            rig.SendAsync(headers: $"Authorization: Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes(credential))}");
    }

    [Test]
    public async Task An_error_of_the_gateway_is_not_cached_like_the_route()
    {
        await using var rig = await StartAsync();
        rig.Apply(new LabelledSites().Add("shop", Host, [], "header=Cache-Control: max-age=31536000").Config);
        using var response = await rig.ResponseAsync();
        Assert.That(((int)response.StatusCode, $"{response.Headers.CacheControl}"), Is.EqualTo((503, "no-store")));
    }

    [Test]
    public async Task A_sticky_cookie_covers_every_path_of_its_service()
    {
        await using var rig = await StartAsync();
        var task = await rig.TaskAsync("a", http => http.Response.WriteAsync("a"));
        rig.Apply(new LabelledSites().Add("shop", $"{Host}/app,{Host}/socket", [task.Spec], "sticky-cookie=task").Config);
        using var response = await rig.ResponseAsync("/app/");
        var cookies = response.Headers.GetValues("Set-Cookie").Select(cookie => cookie.Split("; ")[1]);
        Assert.That(string.Join(' ', cookies), Is.EqualTo("Path=/app Path=/socket"));
    }

    [Test]
    public async Task A_sticky_cookie_keeps_a_browser_on_its_task_until_that_leaves()
    {
        await using var rig = await StartAsync();
        ProxyTask[] tasks = [await StartTaskAsync("a"), await StartTaskAsync("b"), await StartTaskAsync("c")];
        var policy = new GatewayPolicy { StickyCookie = "task" };
        rig.Apply(Service("shop", tasks).With(policy));
        using var first = await rig.ResponseAsync();
        var (name, cookie) = (await first.Content.ReadAsStringAsync(), first.Headers.GetValues("Set-Cookie").Single());
        Assert.That(cookie, Does.Match("^task=[0-9a-f]{16}; Path=/; HttpOnly; SameSite=Lax$"));
        var header = $"Cookie: subtask=1; {cookie.Split(';')[0]}; other=2";
        for (var request = 0; request < 20; request++)
        {
            using var again = await rig.ResponseAsync(headers: header);
            Assert.That((await again.Content.ReadAsStringAsync(), again.Headers.Contains("Set-Cookie")), Is.EqualTo((name, false)));
        }
        Assert.That(await rig.SendAsync("/error", headers: header), Is.EqualTo($"500 {name}"), "an error does not move the session");
        rig.Apply(Service("shop", tasks.Where(task => task.Name != name)).With(policy));
        using var moved = await rig.ResponseAsync(headers: header);
        Assert.That(moved.Headers.GetValues("Set-Cookie").Single(), Is.Not.EqualTo(cookie));

        async Task<ProxyTask> StartTaskAsync(string task) => (await rig.TaskAsync(task, http =>
        {
            http.Response.StatusCode = http.Request.Path == "/error" ? 500 : 200;
            return http.Response.WriteAsync(task);
        })).Spec;
    }
}
