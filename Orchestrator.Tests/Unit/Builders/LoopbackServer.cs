using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Security;

namespace Orchestrator.Tests.Unit.Builders;

/// <summary>An HTTPS server on a free loopback port, with a certificate from the given CA.</summary>
internal sealed class LoopbackServer : IAsyncDisposable
{
    private readonly WebApplication _application;

    private LoopbackServer(AccessSettings authority, RequestDelegate respond)
    {
        var now = TimeProvider.System.GetUtcNow();
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(
            IPAddress.Loopback, 0, listen => listen.UseHttps(ApiAuthority.IssueServer(authority, ["127.0.0.1"], now, now.AddDays(1)))));
        _application = builder.Build();
        Respond = respond;
        _application.Run(http =>
        {
            Requests.Enqueue($"{http.Request.Method} {http.Request.Path}{http.Request.QueryString} {http.Request.Headers.Authorization}".TrimEnd());
            return Respond(http);
        });
    }

    public RequestDelegate Respond { get; set; }

    /// <summary>Method, path, query and credential.</summary>
    public ConcurrentQueue<string> Requests { get; } = new();

    public string Authority => new Uri(_application.Urls.First()).Authority;

    public static async Task<LoopbackServer> StartAsync(AccessSettings authority, RequestDelegate respond)
    {
        var server = new LoopbackServer(authority, respond);
        await server._application.StartAsync();
        return server;
    }

    public ValueTask DisposeAsync() => _application.DisposeAsync();
}
