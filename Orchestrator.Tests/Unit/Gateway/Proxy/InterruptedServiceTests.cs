using System.Net;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Orchestrator.Tests.Support.Gateway.Proxy;
using static Orchestrator.Tests.Support.Gateway.Proxy.ProxyRig;

namespace Orchestrator.Tests.Unit.Gateway.Proxy;

/// <summary>Requests and streams while a service's only task is replaced or suspended.</summary>
internal sealed class InterruptedServiceTests
{
    [TestCase("text/event-stream", 0)]
    [TestCase("application/x-ndjson", 5)]
    [TestCase("application/grpc", 5)]
    public async Task A_stream_ends_when_it_would_prolong_an_outage(string type, int seconds)
    {
        await using var rig = await StartAsync();
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var task = await rig.TaskAsync("shop.1", async http =>
        {
            http.Response.ContentType = type;
            await http.Response.WriteAsync("first\n");
            await TestTask.HangAsync(http);
            ended.SetResult();
        }, type == "application/grpc" ? HttpProtocols.Http2 : HttpProtocols.Http1);
        rig.Apply(Service("shop", task.Spec));
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{Host}/")
        {
            Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new StringContent("body", null, type),
        };
        using var response = await rig.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);

        rig.Apply(Interrupted());
        rig.Time.Advance(TimeSpan.FromSeconds(seconds));
        await ended.Task.WaitAsync(Eventually.Patience);
        await Assert.ThatAsync(response.Content.ReadAsStringAsync, Throws.InstanceOf<HttpRequestException>());
    }

    [Test]
    public async Task A_download_of_unknown_length_continues_while_its_task_stops()
    {
        await using var rig = await StartAsync();
        var rest = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await rig.ServeAsync(async http =>
        {
            http.Response.Headers.ContentDisposition = "attachment; filename=export.csv";
            await http.Response.WriteAsync("first ");
            await rest.Task;
            await http.Response.WriteAsync("last");
        });
        using var response = await rig.Client.GetAsync($"http://{Host}/", HttpCompletionOption.ResponseHeadersRead);

        rig.Apply(Interrupted());
        rig.Time.Advance(TimeSpan.FromSeconds(8));
        rest.SetResult();
        Assert.That(await response.Content.ReadAsStringAsync(), Is.EqualTo("first last"));
    }

    [Test]
    public async Task A_WebSocket_stays_open_while_another_task_serves()
    {
        await using var rig = await StartAsync();
        await rig.ServeAsync(ProxyProtocolsTests.EchoWebSocketAsync);
        using var limit = new CancellationTokenSource(Eventually.Patience);
        using var socket = new ClientWebSocket();
        await socket.ConnectAsync(new Uri($"ws://{Host}/"), rig.Client, limit.Token);
        rig.Apply(Interrupted((await rig.TaskAsync("other")).Spec));
        rig.Time.Advance(TimeSpan.FromSeconds(8));
        await socket.SendAsync(new byte[1], WebSocketMessageType.Binary, true, limit.Token);
        Assert.That((await socket.ReceiveAsync(new byte[8], limit.Token)).Count, Is.EqualTo(1));

        rig.Apply(Interrupted());
        rig.Time.Advance(TimeSpan.Zero);
        await Assert.ThatAsync(
            () => socket.ReceiveAsync(new byte[8], limit.Token), Throws.InstanceOf<WebSocketException>());
    }

    [Test]
    public async Task A_slow_request_completes_during_an_outage()
    {
        await using var rig = await StartAsync();
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var task = await rig.ServeAsync(async http =>
        {
            await done.Task;
            await http.Response.WriteAsync("report");
        });
        var sent = rig.Client.GetStringAsync(new Uri($"http://{Host}/"));
        await task.ReceivedAsync(1);
        rig.Apply(Interrupted());
        rig.Time.Advance(TimeSpan.FromSeconds(8));
        done.SetResult();
        Assert.That(await sent, Is.EqualTo("report"));
    }

    [Test]
    public async Task A_suspended_task_gets_requests_only_once_it_may_have_resumed([Values] bool hasManagers)
    {
        await using var rig = await StartAsync();
        var task = await rig.TaskAsync("shop.1");
        rig.Apply(Interrupted(task.Spec with { IsSuspended = true }));
        var sent = rig.ResponseAsync();
        await Eventually.True("a held request", () => rig.Server.Held.Count == 1 || sent.IsCompleted);
        Assert.That(task.Requests, Is.Empty);

        if (hasManagers)
            rig.Apply(Service("shop", task.Spec));
        else
            rig.Time.Advance(TimeSpan.FromSeconds(30));
        await Eventually.True("the response", () =>
        {
            rig.Time.Advance(TimeSpan.FromMilliseconds(10));
            return sent.IsCompleted;
        });
        using var response = await sent;
        Assert.That(response.StatusCode, Is.EqualTo(HttpStatusCode.OK));
    }

    private static ProxyService Interrupted(params IEnumerable<ProxyTask> tasks) =>
        Service("shop", tasks).With(http => http with
        {
            Hold = new HoldPolicy { Timeout = TimeSpan.FromMinutes(1), MaxRequests = 3, IsInterrupted = true },
        });
}
