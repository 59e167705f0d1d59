using System.Collections.Concurrent;
using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Orchestrator.Tests.Support.Builders;

internal sealed record ReceivedEvent(JsonNode Json, string Body, IHeaderDictionary Headers)
{
    public string Id => (string)Json["id"]!;

    /// <summary><c>swarmnet.service.create web</c></summary>
    public string Text => $"{Json["type"]} {Json["subject"]}";
}

/// <summary>A webhook receiver on a loopback port.</summary>
internal sealed class HookReceiver : IAsyncDisposable
{
    private readonly WebApplication _app;

    private HookReceiver()
    {
        var builder = TestServer.CreateBuilder();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _app = builder.Build();
        _app.Run(ReceiveAsync);
    }

    public string Url => $"{_app.Urls.Single()}/events?key=of-ours";

    /// <summary>The accepted events.</summary>
    public ConcurrentQueue<ReceivedEvent> Events { get; } = new();

    /// <summary>The number of delivery attempts.</summary>
    public int Tries => _tries;

    /// <summary>Aborts connections without a response.</summary>
    public bool IsDown { get; set; }

    /// <summary>The id of the event whose arrival ends the outage.</summary>
    public string? RecoversAt { get; set; }

    /// <summary>The id of the first event that arrived during an outage.</summary>
    public string? FirstMissed { get; private set; }

    /// <summary>The status code for an event; null means 204.</summary>
    public Func<ReceivedEvent, int?>? Answer { get; set; }

    public string ErrorBody { get; set; } = "";

    private int _tries;
    private int _breaks;

    /// <summary>Aborts only the next connection, without a response.</summary>
    public void BreakOnce() => Interlocked.Exchange(ref _breaks, 1);

    public static async Task<HookReceiver> StartAsync()
    {
        var receiver = new HookReceiver();
        await receiver._app.StartAsync();
        return receiver;
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private async Task ReceiveAsync(HttpContext http)
    {
        Interlocked.Increment(ref _tries);
        var id = http.Request.Headers["webhook-id"].ToString();
        if (id == RecoversAt)
            IsDown = false;
        if (IsDown)
            FirstMissed ??= id;
        if (IsDown || Interlocked.Exchange(ref _breaks, 0) > 0)
        {
            http.Abort();
            return;
        }
        using var reader = new StreamReader(http.Request.Body);
        var body = await reader.ReadToEndAsync();
        var one = new ReceivedEvent(JsonNode.Parse(body)!, body, new HeaderDictionary(http.Request.Headers.ToDictionary()));
        http.Response.StatusCode = Answer?.Invoke(one) ?? 204;
        if (http.Response.StatusCode is > 300 and < 400)
            http.Response.Headers.Location = "/elsewhere";
        if (http.Response.StatusCode == 429)
            http.Response.Headers.RetryAfter = "60";
        if (http.Response.StatusCode < 300)
            Events.Enqueue(one);
        else
            await http.Response.WriteAsync(ErrorBody);
    }
}
