using System.Collections.Concurrent;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Orchestrator.Tests.Support.CommandLine;

/// <summary>A request as the daemon saw it.</summary>
internal sealed record SeenRequest(string Method, string Path, string Query, string Body)
{
    public string RegistryAuth { get; init; } = "";
}

/// <summary>Serves scripted responses over a real Unix socket. The last response of a route repeats.</summary>
internal sealed class FakeDaemon : IAsyncDisposable
{
    /// <summary>A command that starts with a change requests this first, to learn the daemon's version.</summary>
    public const string Features = "GET /swarmnet/v1/features";

    private readonly string directory = Directory.CreateTempSubdirectory("swarmnet-cli-").FullName;
    private readonly ConcurrentDictionary<string, ConcurrentQueue<(int Status, byte[] Body)>> routes = new();
    private readonly WebApplication application;

    private FakeDaemon()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.ListenUnixSocket(SocketPath));
        application = builder.Build();
        application.Run(AnswerAsync);
    }

    public string SocketPath => Path.Combine(directory, "d.sock");

    public string Address => "unix://" + SocketPath;

    /// <summary>The header of every response.</summary>
    public string Server { get; set; } = "swarmnet/0.8.0 (linux)";

    /// <summary>Lacks the requests for <see cref="Features"/>, unless that route is scripted.</summary>
    public ConcurrentQueue<SeenRequest> Seen { get; } = new();

    public Action<SeenRequest>? OnRequest { get; set; }

    /// <summary>By the request's index in <see cref="Seen"/>: a handler that replaces the scripted response, or null.</summary>
    public Func<int, Func<HttpContext, Task>?>? Fault { get; set; }

    public static async Task<FakeDaemon> StartAsync()
    {
        var daemon = new FakeDaemon();
        await daemon.application.StartAsync();
        return daemon;
    }

    /// <param name="route"><c>GET /nodes</c></param>
    public FakeDaemon On(string route, string body, int status = 200) => On(route, Encoding.UTF8.GetBytes(body), status);

    public FakeDaemon On(string route, byte[] body, int status = 200)
    {
        routes.GetOrAdd(route, _ => new()).Enqueue((status, body));
        return this;
    }

    /// <summary>Replaces all scripted responses of the route.</summary>
    public void Set(string route, string body) => routes[route] = new([(200, Encoding.UTF8.GetBytes(body))]);

    public void Reset()
    {
        routes.Clear();
        Seen.Clear();
    }

    private async Task AnswerAsync(HttpContext context)
    {
        context.Response.Headers.Server = Server;
        if ($"{context.Request.Method} {context.Request.Path}" == Features && !routes.ContainsKey(Features))
        {
            await context.Response.WriteAsync("""{"Pods":true,"Format":20,"ClusterFormat":20,"Index":1}""");
            return;
        }
        using var reader = new StreamReader(context.Request.Body);
        var seen = new SeenRequest(
            context.Request.Method, context.Request.Path, context.Request.QueryString.ToString(), await reader.ReadToEndAsync())
        {
            RegistryAuth = context.Request.Headers["X-Registry-Auth"].ToString(),
        };
        Seen.Enqueue(seen);
        OnRequest?.Invoke(seen);
        if (Fault?.Invoke(Seen.Count - 1) is { } fault)
        {
            await fault(context);
            return;
        }
        var answer = (Status: 404, Body: "{\"message\":\"page not found\"}"u8.ToArray());
        if (seen.Path.StartsWith("/distribution/", StringComparison.Ordinal))
            answer = (501, "{\"message\":\"no node runs images\"}"u8.ToArray());
        if (seen.Method == "GET" && seen.Path == "/swarmnet/v1/namespaces")
            answer = (200, """[{"Name":"default"}]"""u8.ToArray());
        if (routes.TryGetValue($"{seen.Method} {seen.Path}", out var queue))
            answer = queue.Count > 1 && queue.TryDequeue(out var next) ? next : queue.First();
        context.Response.StatusCode = answer.Status;
        context.Response.ContentType = "application/json";
        // For a 204, Kestrel rejects even an empty body write and aborts the connection.
        if (answer.Body.Length > 0)
            await context.Response.Body.WriteAsync(answer.Body);
    }

    public async ValueTask DisposeAsync()
    {
        await application.DisposeAsync();
        Directory.Delete(directory, recursive: true);
    }
}
