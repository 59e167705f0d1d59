using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Orchestrator.Contracts;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Tests.Unit.Api;

public sealed class LargeBodyTests
{
    [Test]
    public async Task A_route_may_accept_more_than_the_default_limit_of_the_server()
    {
        const int Length = 31_000_000;
        var builder = TestServer.CreateBuilder();
        builder.WebHost.ConfigureKestrel(options => options.Listen(IPAddress.Loopback, 0));
        await using var app = builder.Build();
        using var bodies = new RequestBodyLimiter();
        var received = 0;
        app.Run(async http =>
        {
            http.Features.Set(bodies);
            received = (await RequestBody.ReadAsync(http, WireJson.Default.String, limit: 2 * Length)).Length;
        });
        await app.StartAsync();

        using var client = new HttpClient();
        using var content = new StringContent($"\"{new string('a', Length)}\"");
        using var response = await client.PostAsync(new Uri(app.Urls.First()), content);
        Assert.That((response.StatusCode, received), Is.EqualTo((HttpStatusCode.OK, Length)));
    }
}
