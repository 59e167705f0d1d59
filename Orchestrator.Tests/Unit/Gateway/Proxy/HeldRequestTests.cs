using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Gateway.Proxy;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;
using Orchestrator.Tests.Support.Gateway.Proxy;
using static Orchestrator.Tests.Support.Gateway.Proxy.ProxyRig;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

/// <summary>Requests for a service that is scaled to zero, with real connections.</summary>
internal sealed class HeldRequestTests
{
    private static readonly HoldPolicy Hold = new() { Timeout = TimeSpan.FromSeconds(40), MaxRequests = 3 };
    private static readonly ServiceId Shop = new("shop-id");

    [TestCase("http://shop.test", "1.1", "text/plain")]
    [TestCase("https://shop.test", "2.0", "text/plain")]
    [TestCase("http://shop.test", "2.0", "application/grpc")]
    [TestCase("http://mesh", "1.1", "text/plain")]
    public async Task An_upload_is_held_until_a_task_is_ready(string origin, string version, string type)
    {
        await using var rig = await StartAsync();
        var config = new ProxyConfig { Services = [rig.InMesh(Scaled("shop"))], Certificates = [Certificate(Host)] };
        rig.Apply(config);
        var body = new string('x', 2_000_000);
        using var request = new HttpRequestMessage(HttpMethod.Post, origin)
        {
            Version = new Version(version), VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new StringContent(body, null, type),
        };
        var sent = rig.Client.SendAsync(request);
        Assert.That((await DemandAsync(rig)).Single(), Is.EqualTo(Shop));
        await HeldAsync(rig, 1);
        Assert.That(LoadOf(rig)! with { Responses = null }, Is.EqualTo(new ServiceLoad { Service = Shop, Admitted = 1, InFlight = 1 }));

        var task = await rig.TaskAsync(
            "shop.1", CountBodyAsync, type == "text/plain" ? HttpProtocols.Http1 : HttpProtocols.Http2,
            new IPEndPoint(IPAddress.Parse("127.0.0.9"), rig.PortOf(ListenerKind.Mesh)));
        rig.Apply(config with { Services = [rig.InMesh(Scaled("shop", task.Spec))] });
        using var response = await sent;
        Assert.That(await response.Content.ReadAsStringAsync(), Is.EqualTo($"{body.Length}"));
        Assert.That(rig.Server.Held.Count, Is.Zero);
    }

    [Test]
    public async Task A_WebSocket_is_held_and_then_stays_in_flight_without_a_place()
    {
        await using var rig = await StartAsync();
        rig.Apply(Scaled("shop"));
        using var socket = new ClientWebSocket();
        var connecting = socket.ConnectAsync(new Uri($"ws://{Host}/"), rig.Client, default);
        await HeldAsync(rig, 1);
        rig.Apply(Scaled("shop", (await rig.TaskAsync("shop.1", ProxyProtocolsTests.EchoWebSocketAsync)).Spec));
        await connecting;
        rig.Time.Advance(Hold.Timeout * 2);
        await ProxyProtocolsTests.AssertEchoAsync(socket);
        Assert.That((rig.Server.Held.Count, LoadOf(rig)?.InFlight), Is.EqualTo((0, 1)));
    }

    [Test]
    public async Task Demand_is_repeated_until_the_timeout()
    {
        await using var rig = await StartAsync();
        rig.Apply(Scaled("shop"));
        var sent = rig.ResponseAsync();
        await rig.Time.UntilTimerAsync(Hold.Timeout);
        await DemandAsync(rig);
        var repeated = DemandAsync(rig);
        await rig.Time.UntilTimerAsync(HeldRequests.RepeatPeriod);
        rig.Time.Advance(HeldRequests.RepeatPeriod);
        Assert.That((await repeated).Single(), Is.EqualTo(Shop));

        rig.Time.Advance(Hold.Timeout - HeldRequests.RepeatPeriod);
        using var response = await sent;
        Assert.That((response.StatusCode, response.Headers.RetryAfter?.Delta), Is.EqualTo((HttpStatusCode.GatewayTimeout, TimeSpan.FromSeconds(5))));
        Assert.That(rig.Server.Held.Count, Is.Zero);
    }

    [Test]
    public async Task Requests_beyond_the_limits_get_503_and_a_client_that_leaves_frees_its_place()
    {
        await using var rig = await StartAsync(new ProxyLimits { HeldRequests = 4 });
        rig.Apply(Scaled("shop"), Scaled("blog"), Scaled("wiki"));
        await using var leaving = await rig.ConnectAsync();
        await leaving.WriteAsync(Encoding.ASCII.GetBytes($"GET / HTTP/1.1\r\nHost: {Host}\r\n\r\n"));
        List<Task<string>> held = [rig.SendAsync(), rig.SendAsync()];
        await HeldAsync(rig, 3);
        Assert.That(await rig.RawGetAsync("/"), Does.StartWith("HTTP/1.1 503").And.Contain("Retry-After: 5"));
        held.Add(rig.SendAsync("http://blog.test"));
        await HeldAsync(rig, 4);
        Assert.That(await rig.SendAsync("http://wiki.test"), Is.EqualTo("503 too many requests are waiting for a task"));
        Assert.That(await DemandAsync(rig), Does.Contain(new ServiceId("wiki-id")), "a full proxy still wakes other services");

        leaving.Close();
        await HeldAsync(rig, 3);
        held.Add(rig.SendAsync());
        await HeldAsync(rig, 4);
        rig.Apply();
        Assert.That(await Task.WhenAll(held), Is.All.EqualTo("503 no task is ready"), "the services were removed");
        Assert.That(rig.Server.Held.Count, Is.Zero);
    }

    [Test]
    public void One_service_gets_half_of_the_memory_for_bodies()
    {
        var held = new HeldRequests(new ProxyLimits { HeldBodyBytes = 100 }, new FakeTimeProvider());
        var (blog, wiki) = (new ServiceId("blog"), new ServiceId("wiki"));
        Assert.That(held.TryAdd(Shop, Hold, 50) && held.TryAdd(Shop, Hold, 0) && held.TryAdd(blog, Hold, 30));
        Assert.That(held.TryAdd(Shop, Hold, 1) || held.TryAdd(wiki, Hold, 21), Is.False);
        held.Remove(Shop, 50);
        Assert.That(held.TryAdd(wiki, Hold, 50));
    }

    [Test]
    public async Task A_task_that_does_not_listen_yet_is_retried_and_not_ejected()
    {
        await using var rig = await StartAsync();
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        rig.Apply(Scaled("shop", TaskAt("shop.1", ((IPEndPoint)socket.LocalEndPoint!).Port)));
        var sent = rig.SendAsync(method: "POST", body: "order");
        for (var refusals = 0; refusals < 2 * Policy.EjectAfter; refusals++)
        {
            await rig.Time.UntilTimerAsync(RequestHold.RetryPause);
            rig.Time.Advance(RequestHold.RetryPause);
        }
        await rig.Time.UntilTimerAsync(RequestHold.RetryPause);
        Assert.That(rig.Report.Ejected, Is.Empty);

        socket.Listen();
        rig.Time.Advance(RequestHold.RetryPause);
        await using var stream = new NetworkStream(await socket.AcceptAsync(), ownsSocket: true);
        for (var received = ""; !received.EndsWith("order", StringComparison.Ordinal);)
        {
            var buffer = new byte[4096];
            received += Encoding.ASCII.GetString(buffer, 0, await stream.ReadAtLeastAsync(buffer, 1));
        }
        await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"u8.ToArray());
        Assert.That(await sent, Is.EqualTo("200 ok"));
        Assert.That(rig.Report.Attempts.Single(), Has.Property("Attempts").EqualTo(1).And.Property("Failures").Zero);
    }

    [Test]
    public async Task A_request_for_the_last_task_as_it_stops_waits_for_the_next_one()
    {
        await using var rig = await StartAsync();
        using var stopped = new ClosedPort();
        rig.Apply(Scaled("shop", TaskAt("old", stopped.Port)));
        var sent = rig.SendAsync(method: "POST", body: "order");
        await HeldAsync(rig, 1);
        rig.Apply(Scaled("shop"));
        rig.Apply(Scaled("shop", (await rig.TaskAsync("new", CountBodyAsync)).Spec));
        Assert.That(await sent, Is.EqualTo("200 5"));
    }

    [Test]
    public async Task An_unreachable_task_beside_a_good_one_is_still_ejected()
    {
        await using var rig = await StartAsync();
        using var closed = new ClosedPort();
        rig.Apply(Scaled("shop", TaskAt("dead", closed.Port), (await rig.TaskAsync("good")).Spec));
        for (var request = 0; request < 60; request++)
            Assert.That(await rig.SendAsync(), Is.EqualTo("200 good"));
        Assert.That(rig.Report.Ejected.Single().Value, Is.EqualTo("dead"));
    }

    [Test]
    public async Task A_request_that_a_task_may_have_received_is_not_held()
    {
        await using var rig = await StartAsync();
        var task = await rig.TaskAsync("shop.1", http =>
        {
            http.Abort();
            return Task.CompletedTask;
        });
        rig.Apply(Scaled("shop", task.Spec));
        Assert.That(await rig.SendAsync(method: "POST"), Does.StartWith("502"));
        Assert.That(task.Requests, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task Requests_that_the_proxy_answers_itself_neither_wake_a_service_nor_count_as_load()
    {
        await using var rig = await StartAsync();
        var task = await rig.TaskAsync("shop.1");
        var limited = Scaled("limited", task.Spec).With(Policy with { RateLimit = 1, RatePeriod = TimeSpan.FromHours(1) });
        rig.Apply(limited);
        await rig.SendAsync("http://limited.test");
        await DemandAsync(rig);
        rig.Time.Advance(HoldPolicy.QuietTime);
        rig.Apply(new ProxyConfig
        {
            Settings = new ProxySettings { AcmeThumbprint = "key" },
            Services =
            [
                limited with { Tasks = [] },
                Scaled("private").With(new GatewayPolicy { AllowedClients = ["192.0.2.0/24"] }),
                Scaled("login").With(new GatewayPolicy { BasicAuth = "" }),
                Scaled("secure").With(new GatewayPolicy { RedirectsToHttps = true })
                    .With(http => http with { Routes = [new HttpRoute { Host = "secure.test", Tls = CertificateSource.Acme }] }),
                Scaled("shop", task.Spec),
            ],
        });
        Assert.That(await rig.SendAsync("http://limited.test"), Does.StartWith("429"));
        Assert.That(await rig.SendAsync("http://private.test"), Does.StartWith("403"));
        Assert.That(await rig.SendAsync("http://login.test"), Does.StartWith("401"));
        Assert.That(await rig.SendAsync("http://secure.test"), Is.EqualTo("308"));
        Assert.That(await rig.SendAsync("http://secure.test/.well-known/acme-challenge/token"), Is.EqualTo("200 token.key"));
        await rig.SendAsync();
        Assert.That((await DemandAsync(rig)).Single(), Is.EqualTo(Shop));
        Assert.That(rig.Server.Respond(new ProxyRequest { WantsLoad = true }).Load!.Services.Sum(load => load.Admitted), Is.EqualTo(2));
    }

    [Test]
    public async Task A_running_service_is_announced_only_by_the_first_request_after_a_pause()
    {
        await using var rig = await StartAsync();
        var task = await rig.TaskAsync("task");
        rig.Apply(Scaled("shop", task.Spec), Scaled("blog", task.Spec), Service("plain", task.Spec));
        await rig.SendAsync();
        Assert.That((await DemandAsync(rig)).Single(), Is.EqualTo(Shop));
        foreach (var name in "shop plain blog".Split(' '))
            await rig.SendAsync($"http://{name}.test");
        Assert.That((await DemandAsync(rig)).Single().Value, Is.EqualTo("blog-id"));
        rig.Time.Advance(HoldPolicy.QuietTime);
        await rig.SendAsync();
        Assert.That((await DemandAsync(rig)).Single(), Is.EqualTo(Shop));
    }

    [Test]
    public async Task Each_new_daemon_receives_the_demand()
    {
        var directory = Directory.CreateTempSubdirectory("demand-").FullName;
        var (time, held) = (TimeProvider.System, new HeldRequests(new ProxyLimits(), new FakeTimeProvider()));
        var control = new ProxyControl(directory, time);
        using var socket = new ControlSocket(Path.Combine(directory, ProxyFiles.Socket(1)));
        using var life = new CancellationTokenSource();
        var serving = socket.RunAsync(_ => new ProxyReport { Instance = "proxy" }, time, life.Token);
        await using var feed = socket.Activations = new ActivationFeed(held, time);
        ActivationWatch? previous = null;
        for (var daemon = 0; daemon < 2; daemon++)
        {
            var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var watch = new ActivationWatch(control, new FakeTimeProvider(), () => changed.TrySetResult());
            await watch.ConnectAsync([1], life.Token);
            await (previous?.WaitForEndAsync() ?? Task.CompletedTask).WaitAsync(Eventually.Patience);
            Assert.That(watch.IsUrgent, Is.False);
            held.Announce(Shop);
            await changed.Task.WaitAsync(Eventually.Patience);
            Assert.That((watch.Take().Single(), watch.Take().Length, watch.IsUrgent), Is.EqualTo((Shop, 0, true)));
            Assert.That((await control.SendAsync(1, new ProxyRequest(), life.Token))?.Instance, Is.EqualTo("proxy"));
            previous = watch;
        }
        await life.CancelAsync();
        await Task.WhenAll(serving, previous!.WaitForEndAsync());
        Directory.Delete(directory, recursive: true);
    }

    private static ProxyService Scaled(string name, params IEnumerable<ProxyTask> tasks) =>
        Service(name, tasks).With(http => http with { Hold = Hold });

    private static Task HeldAsync(ProxyRig rig, int count) =>
        Eventually.True($"{count} held requests", () => rig.Server.Held.Count == count);

    private static Task<ImmutableArray<ServiceId>> DemandAsync(ProxyRig rig) =>
        rig.Server.Held.NextActivationsAsync(CancellationToken.None).WaitAsync(Eventually.Patience);

    private static ServiceLoad? LoadOf(ProxyRig rig) =>
        rig.Server.Respond(new ProxyRequest { WantsLoad = true }).Load!.Services.SingleOrDefault();

    private static async Task CountBodyAsync(HttpContext http)
    {
        using var body = new MemoryStream();
        await http.Request.Body.CopyToAsync(body);
        await http.Response.WriteAsync($"{body.Length}");
    }
}
