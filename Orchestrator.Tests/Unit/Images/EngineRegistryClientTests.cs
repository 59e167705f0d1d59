using System.Net;
using Orchestrator.Core.Images;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Images;

internal sealed class EngineRegistryClientTests
{
    private static readonly string Digest = $"sha256:{new string('a', 64)}";
    private static readonly RegistryCredentials Login = new() { User = "user", Password = "password" };

    [TestCase(false, true, null)]
    [TestCase(false, false, "no TLS there")]
    [TestCase(true, true, "refused the request")]
    public async Task The_engine_is_used_only_if_the_direct_connection_fails(bool connects, bool engineSucceeds, string? error)
    {
        await using var engine = await FakeEngine.StartAsync(async http =>
        {
            http.Response.Headers["Api-Version"] = "1.50";
            using var body = new StreamReader(http.Request.Body);
            var hasLogin = http.Request.Headers["X-Registry-Auth"] == Login.ToHeader()
                || (await body.ReadToEndAsync()).Contains("password", StringComparison.Ordinal);
            if (hasLogin && engineSucceeds)
                await http.Json($$"""
                    {"Descriptor":{"digest":"{{Digest}}"},
                     "Platforms":[{"architecture":"arm64","os":"linux"},{"architecture":"unknown","os":"unknown"}]}
                    """);
            else if (!http.Request.Path.Value!.EndsWith("_ping", StringComparison.Ordinal))
                http.Response.StatusCode = 500;
        });
        await using var host = await ApiHost.StartAsync();
        host.Node.EngineSocket = engine.Socket;
        using var client = new RegistryClient(() => new Registry(connects), new InsecureRegistries(), TimeProvider.System);
        client.Engine = new EngineRegistryClient(host.Context);
        Assert.That(ImageName.TryParse("registry.test/app:1", out var name));

        var (lookup, login) = (client.FindAsync(name!, Login, default), client.LoginAsync("registry.test", Login, default));
        if (error is not null)
        {
            foreach (var request in new[] { lookup, login })
                Assert.That((await Assert.ThrowsAsync<RegistryException>(() => request))!.Message, Does.Contain(error));
            return;
        }
        await login;
        var found = await lookup;
        Assert.That((found.Digest, found.Platforms.Single().Architecture), Is.EqualTo((Digest, "arm64")));
    }

    private sealed class Registry(bool connects) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            connects
                ? Task.FromResult(new HttpResponseMessage(HttpStatusCode.Forbidden))
                : throw new HttpRequestException(HttpRequestError.SecureConnectionError, "no TLS there");
    }
}
