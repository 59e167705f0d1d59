using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Orchestrator.Tests.Support.Certificates;

/// <summary>Responds to HTTP-01 challenges as the gateway does, on a free loopback port.</summary>
internal sealed class ChallengeResponder(WebApplication application) : IAsyncDisposable
{
    public int Port => new Uri(application.Urls.First()).Port;

    public static async Task<ChallengeResponder> StartAsync(Func<string> thumbprint)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var application = builder.Build();
        application.Run(http => http.Response.WriteAsync($"{http.Request.Path.Value!.Split('/')[^1]}.{thumbprint()}"));
        await application.StartAsync();
        return new ChallengeResponder(application);
    }

    public ValueTask DisposeAsync() => application.DisposeAsync();
}
