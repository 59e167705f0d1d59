using Microsoft.AspNetCore.Http;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;
using Orchestrator.Tests.Support.Gateway.Proxy;
using static Orchestrator.Tests.Support.Gateway.Proxy.ProxyRig;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

internal sealed class ForwardAuthTests
{
    private const string Unavailable = "503 the authentication service is unavailable";

    private ProxyRig _rig = null!;
    private TestTask _shop = null!;
    private TestTask _sso = null!;

    [SetUp]
    public async Task UpAsync()
    {
        _rig = await StartAsync();
        _shop = await _rig.TaskAsync("shop", http => http.Request.Body.CopyToAsync(http.Response.Body));
        _sso = await _rig.TaskAsync("sso", http =>
        {
            http.Response.Headers.SetCookie = new(["a=1", "b=2"]);
            http.Response.Headers["X-Who"] = "alice";
            http.Response.Headers["X-Unlisted"] = "alice";
            http.Response.StatusCode = int.TryParse(http.Request.Headers.Authorization, out var status) ? status : 200;
            return http.Response.WriteAsync("from sso");
        });
        _rig.Apply(Config([_sso.Spec]));
    }

    [TearDown]
    public async Task DownAsync() => await _rig.DisposeAsync();

    [Test]
    public async Task The_Host_header_for_a_service_of_a_stack_is_a_valid_host_name()
    {
        _rig.Apply(new LabelledSites().Add("auth_sso", null, [_sso.Spec])
            .Add("shop", Host, [_shop.Spec], $"forward-auth=http://auth_sso:{_sso.Spec.HttpPort}/").Config);
        await _rig.SendAsync();
        Assert.That(_sso.Headers["Host"], Is.EqualTo($"auth-sso:{_sso.Spec.HttpPort}"));
    }

    [Test]
    public async Task An_approved_request_keeps_its_body_and_gains_the_listed_headers()
    {
        using var response = await _rig.ResponseAsync("/cart?x=1", "POST", "order", "Cookie: session=1", "Host: SHOP.test.:81");
        Assert.That(await response.Content.ReadAsStringAsync(), Is.EqualTo("order"));
        Assert.That(response.Headers.GetValues("Set-Cookie"), Is.EqualTo(["a=1", "b=2"]));
        Assert.That(_shop.Headers.Where(header => header.Value == "alice").Select(header => header.Key), Is.EqualTo(["X-Who"]));
        Assert.That((_sso.Requests.Single().Method, _sso.Requests.Single().Target), Is.EqualTo(("GET", "/check?group=a")));
        Assert.That(_sso.Headers.Select(header => $"{header.Key}: {header.Value}"), Is.EquivalentTo(
        [
            $"Host: sso:{_sso.Spec.HttpPort}", "Cookie: session=1", "X-Forwarded-For: 127.0.0.1", "X-Real-IP: 127.0.0.1",
            "X-Forwarded-Method: POST", "X-Forwarded-Proto: http", "X-Forwarded-Host: shop.test:81", "X-Forwarded-Uri: /cart?x=1",
            "X-Original-Method: POST", "X-Original-URL: http://shop.test:81/cart?x=1",
        ]));
    }

    [Test]
    public async Task A_client_cannot_supply_an_identity([Values("/", "/public")] string path, [Values] bool viaProxy)
    {
        _rig.Apply(Config([_sso.Spec]) with { Settings = new ProxySettings { TrustedProxies = viaProxy ? ["127.0.0.0/8"] : [] } });
        string[] names = ["X-Who", "x_who", "X.Role", "X-Role", "Remote-User", "X-authentik-uid", "X-Forwarded-User", "X-Original-URL"];
        await _rig.RawGetAsync(path, string.Concat(names.Select(name => $"{name}: forged\r\n")));
        Assert.That(_shop.Headers.Values, Has.None.Contains("forged"));

        await _rig.RawGetAsync("/", "X-Forwarded-Host: forged\r\nX-Forwarded-Uri: forged\r\nX-Who: forged\r\nConnection: X-Who\r\n");
        Assert.That(_sso.Headers.Values, Has.None.Contains("forged"));
        Assert.That(_shop.Headers["X-Who"], Is.EqualTo("alice"));
    }

    [TestCase(302, "302 from sso")]
    [TestCase(401, "401 from sso")]
    [TestCase(404, "404 from sso")]
    [TestCase(500, Unavailable)]
    public async Task Any_other_status_keeps_the_request_from_the_task(int status, string expected)
    {
        Assert.That(await _rig.SendAsync(headers: $"Authorization: {status}"), Is.EqualTo(expected));
        Assert.That(_shop.Requests, Is.Empty);
    }

    [TestCase("/in", "/in?rd=http%3A%2F%2Fshop.test%2Fa%3Fb%26c")]
    [TestCase("https://$host/in?rd=$escaped_request_uri", "https://shop.test/in?rd=%2Fa%3Fb%26c")]
    public async Task Only_status_401_leads_to_the_sign_in_page(string url, string location)
    {
        _rig.Apply(Config([_sso.Spec], $"forward-auth-signin={url}"));
        Assert.That(await _rig.RawGetAsync("/a?b&c", "Authorization: 401\r\n"), Does.StartWith("HTTP/1.1 302").And.Contain($"Location: {location}\r\n"));
        Assert.That(await _rig.SendAsync(headers: "Authorization: 403"), Is.EqualTo("403 from sso"));
    }

    [Test]
    public async Task It_fails_closed_unless_a_task_of_the_server_responds()
    {
        var gone = TaskAt("gone", 0, "127.0.0.2");
        foreach (var config in (ProxyConfig[])[Config([]), Config([gone]), Config([_sso.Spec], "forward-auth=http://missing")])
        {
            _rig.Apply(config);
            Assert.That(await _rig.SendAsync(), Is.EqualTo(Unavailable));
        }
        _rig.Apply(Config([gone, _sso.Spec]));
        _sso.Respond = TestTask.HangAsync;
        var waiting = Enumerable.Range(0, 10).Select(_ => _rig.SendAsync()).ToArray();
        await _sso.ReceivedAsync(10);
        _rig.Time.Advance(TimeSpan.FromSeconds(10));
        Assert.That(await Task.WhenAll(waiting), Is.All.EqualTo(Unavailable));
        Assert.That(_shop.Requests, Is.Empty);
    }

    [Test]
    public async Task A_request_waits_while_the_server_is_replaced()
    {
        var hold = new HoldPolicy { Timeout = TimeSpan.FromMinutes(1), MaxRequests = 1, IsInterrupted = true };
        _rig.Apply([.. Config([]).Services.Select(service => service.With(http => http with { Hold = hold }))]);
        var waiting = _rig.SendAsync();
        await _rig.Time.UntilTimerAsync(RequestHold.RetryPause);
        _rig.Apply(Config([_sso.Spec]));
        Assert.That(await waiting, Does.StartWith("200"));
        Assert.That(_rig.Server.Held.Count, Is.Zero);
    }

    [Test]
    public async Task A_proxy_that_knows_no_scopes_admits_nobody()
    {
        _rig.Apply([.. Config([_sso.Spec]).Services.Select(service => service.With(http => http with { Scopes = [] }))]);
        Assert.That(await _rig.SendAsync(), Does.StartWith("403"));
    }

    [TestCase("forward-auth=")]
    [TestCase("option=/admin basic-auth")]
    public async Task An_invalid_stored_label_admits_nobody(string option)
    {
        _rig.Apply(Config([_sso.Spec], option));
        Assert.That(await _rig.SendAsync(), Does.StartWith("403"));
    }

    private ProxyConfig Config(ProxyTask[] servers, params string[] options) => new LabelledSites().Add("sso", null, servers).Add(
        "shop", Host, [_shop.Spec],
        [
            $"forward-auth=http://sso:{_sso.Spec.HttpPort}/check?group=a", "forward-auth-header=X-Who,X-Role",
            "option=/public no-forward-auth", .. options,
        ]).Config;
}
