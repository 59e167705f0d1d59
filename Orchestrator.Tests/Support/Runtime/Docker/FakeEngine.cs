using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.Tests.Support.Runtime.Docker;

/// <summary>A fake Docker Engine with scripted responses, on its own unix socket.</summary>
internal sealed class FakeEngine : IAsyncDisposable
{
    private readonly string _directory = System.IO.Directory.CreateTempSubdirectory("swarmnet-engine-").FullName;
    private readonly WebApplication _app;

    private FakeEngine(RequestDelegate script)
    {
        var builder = TestServer.CreateBuilder();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.ListenUnixSocket(Socket));
        _app = builder.Build();
        _app.Run(async context =>
        {
            Requests.Enqueue($"{context.Request.Method} {context.Request.Path}{context.Request.QueryString}");
            await (context.Request.Path == "/version" ? context.Json(Version) : script(context));
        });
    }

    public ConcurrentQueue<string> Requests { get; } = new();

    public string Socket => Path.Combine(_directory, "docker.sock");

    public string Endpoint => "unix://" + Socket;

    /// <summary>The response body of <c>/version</c>.</summary>
    public string Version { get; set; } = "{}";

    public static async Task<FakeEngine> StartAsync(RequestDelegate script, string apiVersion = "1.41")
    {
        var engine = new FakeEngine(script) { Version = $$"""{"ApiVersion":"{{apiVersion}}","MinAPIVersion":"1.12"}""" };
        await engine._app.StartAsync();
        return engine;
    }

    public EngineClient Client(double answerSeconds = 10, TimeProvider? time = null) =>
        new(DockerEndpoint.Parse(Endpoint), time ?? TimeProvider.System)
        {
            ResponseTimeout = TimeSpan.FromSeconds(answerSeconds),
        };

    public async ValueTask DisposeAsync()
    {
        using var atOnce = new CancellationTokenSource();
        await atOnce.CancelAsync();
        await _app.StopAsync(atOnce.Token);
        await _app.DisposeAsync();
        System.IO.Directory.Delete(_directory, recursive: true);
    }
}

internal static class FakeAnswers
{
    public static Task Json(this HttpContext context, string json, int status = 200)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = "application/json";
        // After a write to a 204 response, even an empty one, Kestrel cuts the connection that the client will reuse.
        return json.Length == 0 ? Task.CompletedTask : context.Response.WriteAsync(json);
    }

    public static Task Refuse(this HttpContext context, int status, string message) =>
        context.Json($$"""{"message":"{{message.Replace("\"", "\\\"", StringComparison.Ordinal)}}"}""", status);

    /// <summary>Stalls the response until the request is aborted.</summary>
    public static async Task Hang(this HttpContext context) =>
        await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, context.RequestAborted)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Sends the bytes in packets of the given size.</summary>
    public static async Task Packets(this HttpContext context, ReadOnlyMemory<byte> bytes, int size)
    {
        for (; !bytes.IsEmpty; bytes = bytes[Math.Min(size, bytes.Length)..])
        {
            await context.Response.Body.WriteAsync(bytes[..Math.Min(size, bytes.Length)]);
            await context.Response.Body.FlushAsync();
        }
    }
}
